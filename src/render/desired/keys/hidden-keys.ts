import { denialOf, Mirror, type Source, type Subtree } from '../../../backends/index.ts';
import { type Clock, withDeadline } from '../../../lib/io/index.ts';
import { hasHistory } from '../../key-loss/index.ts';

/** The file's reload group waits for the read. */
const READ_TIMEOUT_MS = 5_000;

export interface HiddenKeysDeps {
  readonly source: Pick<Source, 'load' | 'history'> | undefined;
  /** Whether this copy of the keys includes the subtrees. */
  readonly includes?: ((keys: Mirror, subtrees: readonly Subtree[]) => boolean) | undefined;
  readonly clock: Clock;
  readonly stopping: AbortSignal;
}

/** Reads keys that a resource no longer asks for, and that the renderer's copy may therefore lack. */
export class HiddenKeys {
  readonly #deps: HiddenKeysDeps;
  /** The files of a `for_each` share their reads. */
  readonly #reads = new WeakMap<Mirror, Map<string, Promise<Mirror | undefined>>>();

  constructor(deps: HiddenKeysDeps) {
    this.#deps = deps;
  }

  /** Returns the keys in the subtrees, if possible at the revision of `keys`. Undefined if they aren't known for certain. */
  async read(keys: Mirror, subtrees: readonly Subtree[]): Promise<Mirror | undefined> {
    const found = this.#deps.includes?.(keys, subtrees) ? keys : await this.#loadOnce(keys, subtrees);
    if (found === undefined || denialOf(found, subtrees) !== undefined) return undefined;
    // A local file of keys that is blank may be in the middle of a write, so it doesn't show that the keys were
    // deleted.
    return found.layers.some(({ isIntact }) => isIntact === false) ? undefined : found;
  }

  #loadOnce(keys: Mirror, subtrees: readonly Subtree[]): Promise<Mirror | undefined> {
    const reads = this.#reads.getOrInsertComputed(keys, () => new Map());
    const id = JSON.stringify(subtrees);
    return reads.getOrInsertComputed(id, () => this.#load(keys, subtrees).catch(() => undefined));
  }

  #load({ origin, revision }: Mirror, subtrees: readonly Subtree[]): Promise<Mirror | undefined> {
    const { source, clock, stopping } = this.#deps;
    const history = hasHistory(origin) ? source?.history : undefined;
    return withDeadline(clock, READ_TIMEOUT_MS, stopping, async (signal) => {
      const snapshot = await (history?.loadAt(subtrees, revision, signal) ?? source?.load(subtrees, signal));
      return snapshot && new Mirror(snapshot);
    });
  }
}
