import { FunctionError, type ParamType } from '../../function.ts';
import { LazyFields } from '../../functions/fields.ts';
import { numbersFirst } from '../../key-order.ts';
import { phrase } from '../../phrase.ts';
import { quotedKey } from '../../skipped-keys.ts';
import type { KeyEntry, KeyView } from '../../types.ts';
import { newMap, type Value } from '../../values.ts';

/** The names of a list's items. */
const INDEX = /^(0|[1-9]\d{0,14})$/;

/** An entry can't be both a value and a map, so a group `with a value` would hide its longer variables. */
export type FlattenedGroups = 'all' | 'with a value';

/** What a directory contains: numbers in their order first, as in a JavaScript object, and then the other names. */
export interface DirectoryContents {
  readonly entries: readonly KeyEntry[];
  /** The names are 0, 1, 2 and so on, which is how a list is stored. */
  readonly isList: boolean;
}

/** The keys below a path, as a template's data. It reads them on demand, so a file depends only on those that it uses. */
export class Directory extends LazyFields {
  readonly keys: KeyView;
  /** Without a trailing slash; '' is the root. */
  readonly path: string;
  // Each item of a loop may refer to the same directory, which must not be read again each time.
  #children: Map<string, Directory> | undefined;
  #listing: DirectoryContents | undefined;
  #values: Map<ParamType, Value> | undefined;
  /** Has its own caches, so that any other use of this directory is still recorded. */
  #forCopies: Directory | undefined;

  constructor(keys: KeyView, path: string) {
    super();
    this.keys = keys;
    this.path = path;
  }

  /** Returns a subdirectory without reading whether it exists. */
  child(name: string): Directory {
    this.#children ??= new Map();
    const child = this.#children.get(name) ?? new Directory(this.keys, `${this.path}/${name}`);
    this.#children.set(name, child);
    return child;
  }

  get(name: string): string | Directory | undefined {
    // A name may come from a key's value, and must not lead into another directory.
    if (name === '' || name.includes('/')) return undefined;
    const data = this.dataOf(this.keys.entry(this.path, name));
    if (!(data instanceof Directory)) return data;
    if (data instanceof VariableGroup && !(this.child(name) instanceof VariableGroup))
      this.#children?.set(name, data);
    return this.child(name);
  }

  names(): readonly string[] {
    return this.keys.names(this.path);
  }

  /** Returns the group for a name such as `APP_HOSTS`, whose variables are listed below `app/hosts`. */
  groupOfVariables(name: string): VariableGroup | undefined {
    if (this.keys.variableOf?.(`${this.path}/${name}`) === undefined) return undefined;
    const listed = `${this.path}/${name}`.toLowerCase().replace(/[_.-]/g, '/');
    return this.keys.isVariableGroup(listed) ? new VariableGroup(this.keys, listed, undefined) : undefined;
  }

  dataOf({ key, value, isDirectory }: KeyEntry): string | Directory | undefined {
    if (!isDirectory) return value;
    if (this.keys.isVariableGroup(key)) return new VariableGroup(this.keys, key, value);
    // Consul stores a folder as a key without a value.
    if (value === undefined || value === '') return new Directory(this.keys, key);
    throw new FunctionError(
      phrase`${quotedKey(this.keys, key)} is both a value and a directory: delete one of them, or read them with getv and gets`,
    );
  }

  list(): DirectoryContents {
    this.#listing ??= this.#readListing();
    return this.#listing;
  }

  /** Returns the entries, with groups of variables replaced by their variables, under names such as `db_user`. */
  flatEntries(groups: FlattenedGroups = 'all'): readonly KeyEntry[] {
    const { entries } = this.list();
    if (!entries.some(({ isDirectory }) => isDirectory)) return entries;
    return entries.flatMap((entry) => {
      const data = this.dataOf(entry);
      if (!(data instanceof VariableGroup) || (groups === 'with a value' && data.value === undefined))
        return entry;
      const longer = data.flatEntries().map((inner) => ({ ...inner, name: `${entry.name}_${inner.name}` }));
      return data.value === undefined ? longer : [entry, ...longer];
    });
  }

  #readListing(): DirectoryContents {
    const all = this.keys.entries(this.path);
    if (all.length === 0) return { entries: all, isList: false };
    const items = [...all];
    let count = 0;
    for (const entry of all) {
      const index = INDEX.test(entry.name) ? Number(entry.name) : all.length;
      if (index >= all.length) break;
      items[index] = entry;
      count++;
    }
    if (count === all.length) return { entries: items, isList: true };
    return { entries: numbersFirst(all, ({ name }) => name), isList: false };
  }

  /**
   * Reads all keys below the directory into lists and maps. Numbered entries can be either, as `wanted`: a list remains
   * one after an item was deleted.
   */
  toValue(tick: () => void, wanted: ParamType = 'any'): Value {
    this.#values ??= new Map();
    let value = this.#values.get(wanted);
    if (value === undefined) {
      value = this.#readValue(tick, wanted);
      this.#values.set(wanted, value);
      if (this.keys.copies.isCopying) this.keys.copies.register(value, this.path);
    }
    return value;
  }

  /** Like {@link toValue}, for a function that only passes the keys on. See `KeyCopies`. */
  copy(tick: () => void, wanted: ParamType): Value {
    this.#forCopies ??= this.withoutCaches();
    const directory = this.#forCopies;
    return this.keys.copies.copy(this.path, () => directory.toValue(tick, wanted));
  }

  protected withoutCaches(): Directory {
    return new Directory(this.keys, this.path);
  }

  #readValue(tick: () => void, wanted: ParamType): Value {
    const { entries, isList } = this.list();
    if (wanted === 'list' ? entries.every(({ name }) => INDEX.test(name)) : isList && wanted !== 'map')
      return entries.map((entry) => this.#valueOf(this.dataOf(entry), tick));
    const fields = this.flatEntries('with a value').map((entry): [string, Value] => [
      entry.name,
      this.#valueOf(this.dataOf(entry), tick),
    ]);
    return newMap(fields);
  }

  #valueOf(data: string | Directory | undefined, tick: () => void): Value {
    tick();
    return data instanceof Directory ? data.toValue(tick) : data;
  }
}

/**
 * The environment variables whose names begin alike, such as `APP_DB_URL` and `APP_DB_USER` for `app.db`. The
 * environment is flat, so the group says nothing about `APP_DB`, which is meant wherever a single value is expected.
 */
export class VariableGroup extends Directory {
  /** The value of the variable with the group's own name, if it is set. */
  readonly value: string | undefined;

  constructor(keys: KeyView, path: string, value: string | undefined) {
    super(keys, path);
    this.value = value;
  }

  override copy(tick: () => void, wanted: ParamType): Value {
    return this.toValue(tick, wanted);
  }

  override toValue(tick: () => void, wanted: ParamType = 'any'): Value {
    return (wanted === 'list' || wanted === 'map' ? undefined : this.value) ?? super.toValue(tick, wanted);
  }
}
