import type { Failure } from '../core/reasons.js';
import { failureOfChange, type Reload } from '../core/reload.js';
import type { JournalEntry } from '../disk/journal.js';

/** A file that a reconcile has swapped. */
export interface SwappedEntry {
  readonly entry: JournalEntry;
  /** False if it was rolled back. */
  readonly isKept: boolean;
  /** The first revision whose callers have waited for it. */
  readonly revision: number;
}

interface WatchedChange {
  readonly files: ReadonlyMap<string, SwappedEntry>;
  state: 'watching' | 'passed' | Failure;
}

/**
 * The changes of a group that are applied, but that a crash of its service would still roll back: one whose `healthy_for`
 * was still running when the next change came, and all after it. There are only as many as fit into that time.
 */
export class WatchedChanges {
  #changes: WatchedChange[] = [];
  readonly #watches = new Set<Promise<unknown>>();
  readonly #onEnded: (dests: readonly string[]) => void;

  /** `onEnded` is called whenever a watch has passed or failed. */
  constructor(onEnded: (dests: readonly string[]) => void) {
    this.#onEnded = onEnded;
  }

  /** Set once the service has exited. */
  get failure(): Failure | undefined {
    return this.#changes.map(({ state }) => state).find((state) => typeof state === 'object');
  }

  /** The first revision that may still be rolled back in a file; undefined if there is none. */
  revisionOf(dest: string): number | undefined {
    return this.#changes.map(({ files }) => files.get(dest)).find((file) => file?.isKept)?.revision;
  }

  /** The same for all files; Infinity if there is none. */
  get firstRevision(): number {
    return this.#changes
      .flatMap(({ files }) => [...files.values()].filter(({ isKept }) => isKept))
      .reduce((first, { revision }) => Math.min(first, revision), Number.POSITIVE_INFINITY);
  }

  /** Resolves when the running watches have ended. */
  async idle(): Promise<void> {
    await Promise.all(this.#watches);
  }

  /** Must be called at the end of each reconcile. */
  add(files: readonly SwappedEntry[], reloads: readonly Reload[]): void {
    const succeeded = reloads.filter((one) => failureOfChange(one) === undefined);
    const reload = succeeded.find(({ purpose }) => purpose === 'change');
    const watch = reload?.result.watch;
    if (watch !== undefined) this.#watches.add(watch);
    void watch?.then(() => this.#watches.delete(watch));
    // The service was started with all files as they are now, and has been watched to the end.
    if (succeeded.some(({ result }) => result.steps.some(({ type }) => type === 'start'))) this.clear();
    if (files.length === 0 || (watch === undefined && this.#changes.length === 0)) return;
    const change: WatchedChange = {
      files: new Map(files.map((file) => [file.entry.dest, file])),
      state: watch === undefined ? 'passed' : 'watching',
    };
    this.#changes.push(change);
    void watch?.then((detail) => {
      const service = reload?.reloader ?? '';
      change.state =
        detail === undefined
          ? 'passed'
          : {
              reason: { code: 'ServiceRejected', service, detail, output: '', rolledBack: false },
              cause: 'rejection',
            };
      const open = this.#changes.findIndex(({ state }) => state !== 'passed');
      const ended = this.#changes.splice(0, open < 0 ? this.#changes.length : open);
      this.#onEnded(ended.flatMap((one) => [...one.files.keys()]));
    });
  }

  /** For each file, the way from its present version back to the one before all of these changes. */
  entries(): readonly JournalEntry[] {
    const merged = new Map<string, JournalEntry>();
    for (const { entry, isKept } of this.#changes.flatMap(({ files }) => [...files.values()])) {
      const first = merged.get(entry.dest) ?? (isKept ? entry : undefined);
      if (first === undefined) continue;
      // The newest content counts as the one that has failed. The copies were deleted together with their journals.
      const { after } = isKept ? entry : first;
      merged.set(entry.dest, { ...first, after, digest: entry.digest, copy: undefined });
    }
    return [...merged.values()];
  }

  clear(): void {
    this.#changes = [];
  }
}
