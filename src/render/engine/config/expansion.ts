import { dirname, join } from 'node:path';
import { isWithin, messageOf } from '../../../lib/index.js';
import type { Mirror, Subtree } from '../../backends/index.js';
import type { Item, ReservedDirectory, Resource } from '../../confdir/index.js';
import { instantiate } from '../../confdir/index.js';
import type { RenderFiles } from '../ports/files.js';
import type { StateDirectory } from '../target/state-directory.js';
import type { ConfigError } from './config-errors.js';
import { changesItems, itemsOf, type SkipWarning, skipWarnings } from './items.js';

/** The parts of a pass context that determine the items. */
export interface ExpansionContext {
  readonly ports: { readonly files: RenderFiles };
  readonly states: StateDirectory;
  readonly mirror: Mirror;
}

export interface Expanded {
  readonly resources: readonly Resource[];
  readonly errors: readonly ConfigError[];
  readonly warnings: readonly SkipWarning[];
}

/** Determines the files of all resources: one each, or one per item for those with a `for_each`. */
export class Expansion {
  readonly #context: ExpansionContext;
  readonly #reserved: readonly ReservedDirectory[];
  #declared: readonly Resource[] = [];
  /** Current items and skipped keys, by the name of the resource. */
  readonly #items = new Map<string, ReadonlySet<string>>();
  /** Files made for items, by destination. After `#recall`, this includes those of earlier processes. */
  readonly #made = new Map<string, Item>();
  #recalled = false;

  /** `reserved`: directories where no item may have a file, since its name comes from a key. */
  constructor(context: ExpansionContext, reserved: readonly ReservedDirectory[]) {
    this.#context = context;
    this.#reserved = reserved;
  }

  declare(resources: readonly Resource[]): void {
    this.#declared = resources;
    const names = new Set(resources.map(({ name }) => name));
    for (const name of this.#items.keys()) if (!names.has(name)) this.#items.delete(name);
  }

  /** The resources with a `for_each`. */
  get parents(): readonly Resource[] {
    return this.#declared.filter(({ forEach }) => forEach !== undefined);
  }

  get isNeeded(): boolean {
    return this.#declared.some(({ forEach }) => forEach !== undefined);
  }

  /** Whether changed keys add or remove items. */
  changedBy(names: ReadonlySet<string>): boolean {
    return this.#declared.some((resource) => {
      if (resource.forEach === undefined) return false;
      const known = this.#items.get(resource.name) ?? new Set<string>();
      for (const name of names) if (changesItems(resource, name, this.#context.mirror, known)) return true;
      return false;
    });
  }

  /**
   * Determines the files for the current keys. `covers` returns whether the mirror has all keys of a subtree. If it
   * doesn't, the items are unknown, so none are added and none removed.
   */
  async expand(covers: (subtrees: readonly Subtree[]) => boolean): Promise<Expanded> {
    if (!this.isNeeded) return { resources: this.#declared, errors: [], warnings: [] };
    await this.#recall();
    const single = this.#declared.filter(({ forEach }) => forEach === undefined);
    // A plain resource has taken the file over, so it no longer belongs to an item, even if that resource is removed.
    for (const { dest } of single) this.#made.delete(dest);
    const errors: ConfigError[] = [];
    const warnings: SkipWarning[] = [];
    const wanted: Resource[] = [];
    const orphaned: Resource[] = [];
    for (const parent of this.#declared) {
      if (parent.forEach === undefined) continue;
      if (!covers([parent.forEach.root])) {
        wanted.push(...this.#lastOf(parent));
        continue;
      }
      const complain = (what: string): void => {
        errors.push(errorAt(parent, what));
      };
      const matches = itemsOf(parent, this.#context.mirror);
      if ('wrong' in matches) {
        complain(`${matches.wrong}: its files stay as they are`);
        continue;
      }
      const { items, skipped } = matches;
      this.#items.set(parent.name, new Set([...items, ...skipped]));
      wanted.push(...items.flatMap((key) => instantiate(parent, key) ?? []));
      warnings.push(...skipWarnings(parent, skipped));
      orphaned.push(...this.#orphansOf(parent, items.length, complain));
    }
    const { granted, refusals } = await this.#settle(single, wanted);
    for (const { item, dest } of granted) if (item !== undefined) this.#made.set(dest, item);
    const taken = new Set([...single, ...wanted].map(({ dest }) => dest));
    const removable = orphaned.filter(({ dest }) => !taken.has(dest));
    return { resources: [...single, ...granted, ...removable], errors: [...errors, ...refusals], warnings };
  }

  /** Called when a file was removed or is no longer managed. */
  forget(dest: string): void {
    this.#made.delete(dest);
  }

  async #recall(): Promise<void> {
    if (this.#recalled) return;
    this.#recalled = true;
    for (const { dest, item } of await this.#context.states.ofItems())
      if (item !== undefined && !this.#made.has(dest)) this.#made.set(dest, item);
  }

  /** The files of the last known items. */
  #lastOf(parent: Resource): readonly Resource[] {
    return [...(this.#items.get(parent.name) ?? [])].flatMap((key) => instantiate(parent, key) ?? []);
  }

  /** The files of a resource's former items. */
  #orphansOf(parent: Resource, count: number, complain: (what: string) => void): readonly Resource[] {
    const items = this.#items.get(parent.name);
    // Whether a file is removed depends on the other items: see refuseAfterLoss.
    const subtrees = [parent.forEach?.root ?? ''];
    const found: Resource[] = [];
    for (const [dest, item] of this.#made) {
      if (item.of !== parent.name) continue;
      const one = instantiate(parent, item.key);
      // A key that is skipped keeps the file that it may have got under other settings.
      if (one === undefined) continue;
      // The item still exists and has this file.
      if (items?.has(item.key) === true && one.dest === dest) continue;
      found.push({ ...one, dest, subtrees, absent: true });
    }
    if (found.length === 0 || parent.forEach?.prune !== true) return [];
    if (count >= parent.minEntries) return found;
    complain(
      `${count} of at least ${parent.minEntries} items (min_entries): ${found.length} files without an item are kept (min_entries = 0 removes the last one too)`,
    );
    return [];
  }

  /** If two items claim the same file, neither gets it. No item gets a file in a reserved directory. */
  async #settle(
    single: readonly Resource[],
    wanted: readonly Resource[],
  ): Promise<{ granted: readonly Resource[]; refusals: readonly ConfigError[] }> {
    const reserved = await Promise.all(
      this.#reserved.map(async ({ directory, name }) => ({
        directory: await this.#real(directory),
        name,
      })),
    );
    const claims = new Map<string, Resource[]>();
    const real = await Promise.all(
      [...single, ...wanted].map(async (one) => [one, await this.#real(one.dest)] as const),
    );
    for (const [one, path] of real) claims.set(path, [...(claims.get(path) ?? []), one]);
    const granted: Resource[] = [];
    const refusals: ConfigError[] = [];
    for (const [one, path] of real.slice(single.length)) {
      const rivals = (claims.get(path) ?? []).filter((other) => other !== one);
      const inside = reserved.find(({ directory }) => isWithin(directory, path));
      const refuse = (why: string) => refusals.push(errorAt(one, `dest ${one.dest} ${why}: it is left out`));
      if (inside !== undefined) refuse(`lies inside ${inside.name} ${inside.directory}`);
      else if (rivals.length > 0) refuse(`is claimed by ${rivals.map(({ name }) => name).join(', ')} too`);
      else granted.push(one);
    }
    return { granted, refusals };
  }

  async #real(dest: string): Promise<string> {
    for (let at = dest, rest = ''; ; rest = join(at.slice(dirname(at).length), rest), at = dirname(at)) {
      try {
        return join(await this.#context.ports.files.resolve(at), rest);
      } catch (error) {
        if (dirname(at) === at) throw new Error(`can't resolve ${dest}: ${messageOf(error)}`);
      }
    }
  }
}

/** An error of a single item; the resource's other files aren't affected. */
function errorAt({ position, subtrees }: Resource, what: string): ConfigError {
  return { message: `${position.file}:${position.line}: ${what}`, subtrees };
}
