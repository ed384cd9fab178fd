import { quotedKey } from '../../skipped-keys.ts';
import { type Data, fieldOf, holderOf, type Scope } from './data.ts';
import { Directory } from './directory.ts';
import { describeLocation, type SourceLocation } from './locations.ts';

/** A name at one place in a template. */
export interface Name {
  /** The whole name as it was written. */
  readonly text: string;
  readonly fields: readonly string[];
  /**
   * Set for an optional name that might be meant for another block. Returns whether the block also reads that name from
   * outside, as in `default ../port port`, which shows that the author knows the difference.
   */
  readonly overridesOuter?: (() => boolean) | undefined;
  /** Whether the file never reads the same name in an enclosing block or at the top level. */
  readonly isUnusedOutside?: () => boolean;
}

/** A place at which the data lacked the first field of a name. */
interface Miss {
  readonly start: Data;
  readonly scope: Scope;
  readonly location: SourceLocation;
}

/**
 * Finds the optional names that are looked up in the wrong block, as in `{{#each web}}{{default 1 app.maxconn}}`, where
 * the fallback hides the mistake. A name that suits even one item is correct, so the result is known only after the render.
 */
export class MisplacedNames {
  readonly #root: Directory;
  readonly #names = new Map<Name, Miss | 'correct'>();

  constructor(root: Directory) {
    this.#root = root;
  }

  /** Must be called whenever an optional name is looked up in `start`. */
  observe(path: Name, start: Data, scope: Scope, location: SourceLocation): void {
    const state = this.#names.get(path);
    if (state === 'correct') return;
    const [first = ''] = path.fields;
    const isCorrect =
      holderOf(start, first) === this.#root ||
      (canHaveFields(start) && !this.#looksLikeKey(path) && !namesUnusedKey(path, scope)) ||
      exists(start, [first]);
    this.#names.set(path, isCorrect ? 'correct' : (state ?? { start, scope, location }));
  }

  mistakes(): readonly string[] {
    const mistakes: string[] = [];
    for (const [path, miss] of this.#names) {
      if (miss === 'correct' || path.overridesOuter?.()) continue;
      const start = this.#intendedStart(path, miss);
      if (start === undefined) continue;
      const name = path.text.replace(/^(\.\.\/)+/, '');
      const own = name === path.text ? `, or this.${name} for an optional field of the item` : '';
      const problem = `${path.text} is never found, because it is looked up in the item of a block`;
      mistakes.push(`${describeLocation(miss.location)}: ${problem}: write ${start}${name}${own}`);
    }
    const { keys } = this.#root;
    for (const { variable, key } of keys.bypassedKeys?.() ?? [])
      mistakes.push(
        `${variable} reads only the environment, and ignores ${quotedKey(keys, key)} of another layer: write (getv "${key}") for all layers, or (getenv "${variable}") for the variable alone`,
      );
    return mistakes;
  }

  /** Returns what the name has to begin with, such as `../`; undefined if nothing suggests a mistake. */
  #intendedStart(path: Name, { start, scope }: Miss): string | undefined {
    let up = '../';
    for (let outer = scope.outer; outer !== undefined && outer.data !== this.#root; outer = outer.outer) {
      if (exists(outer.data, path.fields)) return up;
      up += '../';
    }
    // The key may be created later, and the file wouldn't be rendered again then.
    const isFutureKey = !canHaveFields(start) && this.#looksLikeKey(path);
    return isFutureKey || exists(this.#root, path.fields) ? '@root.' : undefined;
  }

  /** Whether a name has several parts, or is spelled like an environment variable. */
  #looksLikeKey({ fields }: Name): boolean {
    return fields.length > 1 || this.#root.keys.variableOf?.(`/${fields[0]}`) === fields[0];
  }
}

/**
 * A single word is an ordinary optional field, unless an enclosing block has such a key that nothing else reads.
 * Variables don't count, because the environment is full of unrelated names such as `USER` and `PATH`.
 */
function namesUnusedKey({ fields, isUnusedOutside }: Name, scope: Scope): boolean {
  for (let outer = scope.outer; outer !== undefined; outer = outer.outer) {
    if (!(outer.data instanceof Directory && exists(outer.data, fields))) continue;
    const { keys, path } = outer.data;
    const key = `${path}/${fields[0]}`;
    return (
      isUnusedOutside?.() === true && keys.variableOf?.(key) === undefined && keys.names(key).length === 0
    );
  }
  return false;
}

function canHaveFields(data: Data): boolean {
  // Consul stores an empty folder as a key without a value.
  return typeof data === 'object' || data === '';
}

/** Doesn't make the render depend on the key. */
function exists(data: Data, fields: readonly string[]): boolean {
  const [name, ...rest] = fields;
  if (name === undefined || data === undefined) return data !== undefined;
  const holder = holderOf(data, name);
  if (holder instanceof Directory) return holder.keys.has([holder.path, ...fields].join('/'));
  return exists(fieldOf(holder, name), rest);
}
