import { ConfetdError, compileGlob, type Glob, messageOf } from '../../../lib/index.js';
import { type Clock, unlessAborted } from '../../../lib/io/index.js';
import { CountedKeys } from '../local-revisions.js';
import type { Change, Snapshot, Source, SourceListener, SourceSubscription, Subtree } from '../source.js';
import { inSubtrees, keyOfChange } from '../subtree.js';
import { readKeys } from './read.js';

export interface FileSpec {
  readonly type: 'file';
  readonly paths: readonly string[];
  /** A pattern (Go's path.Match) for the names of files in directories; all files by default. */
  readonly filter?: string;
}

/**
 * Reports when files, or directories or their contents, may have changed. Resolves once every later change will be
 * reported.
 */
export type WatchPaths = (
  paths: readonly string[],
  tell: { readonly onChange: () => void; readonly onError: (message: string) => void },
) => Promise<{ close(): Promise<void> }>;

interface Follower {
  readonly subtrees: readonly Subtree[];
  readonly listener: SourceListener;
  /** Whether it has received its snapshot. */
  started: boolean;
  /** Whether the current outage has been reported to it. */
  lost: boolean;
}

/**
 * The keys of YAML and JSON files. If several files have the same key, the last one wins. Revisions count the changes
 * that this process has seen, from 1. While a file can't be read or parsed, the last valid state stays in effect.
 */
export class FileSource implements Source {
  readonly name = 'file';
  readonly #paths: readonly string[];
  readonly #watch: WatchPaths;
  readonly #filter: Glob;
  readonly #followers = new Set<Follower>();
  readonly #state: CountedKeys;
  #watching: Promise<{ close(): Promise<void> }> | undefined;
  /** Serializes the refreshes. */
  #refreshing: Promise<unknown> = Promise.resolve();
  /** A refresh that is queued but hasn't started; further requests share it. */
  #queued: Promise<string | undefined> | undefined;
  /** The files that contained a document at the last successful read. */
  #documents: ReadonlySet<string> = new Set();
  #closed = false;

  /**
   * `paths` are files, or directories whose files are read in the order of their names. `filter` (path.Match) selects
   * files in directories by name. Fails with `usage` if it isn't a valid pattern.
   */
  constructor(paths: readonly string[], watch: WatchPaths, filter = '*') {
    this.#paths = paths;
    this.#watch = watch;
    this.#filter = fileFilter(filter);
    this.#state = new CountedKeys(`file:${paths.join(',')}`);
  }

  async load(subtrees: readonly Subtree[], signal: AbortSignal): Promise<Snapshot> {
    const trouble = await unlessAborted(this.#refresh(), signal);
    if (signal.aborted) throw new ConfetdError('source', 'the files were not read in time');
    if (trouble !== undefined) throw new ConfetdError('source', trouble);
    return this.#state.snapshot(subtrees);
  }

  subscribe(subtrees: readonly Subtree[], listener: SourceListener): SourceSubscription {
    const follower: Follower = { subtrees, listener, started: false, lost: false };
    this.#followers.add(follower);
    this.#watching ??= this.#startWatching();
    void this.#watching.then(() => this.#refresh());
    return {
      close: async () => {
        this.#followers.delete(follower);
        if (this.#followers.size === 0) await this.#stopWatching();
      },
    };
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#followers.clear();
    await this.#stopWatching();
    await this.#refreshing;
  }

  async #startWatching(): Promise<{ close(): Promise<void> }> {
    const tellLost = (message: string): void => {
      for (const follower of this.#followers) lose(follower, message);
    };
    try {
      return await this.#watch(this.#paths, { onChange: () => void this.#refresh(), onError: tellLost });
    } catch (error) {
      tellLost(`can't watch ${this.#paths.join(', ')}: ${String(error)}`);
      return { close: () => Promise.resolve() };
    }
  }

  async #stopWatching(): Promise<void> {
    const watching = await this.#watching;
    this.#watching = undefined;
    await watching?.close();
  }

  /** Rereads all files and notifies the followers. Returns the error, if there is one. */
  #refresh(): Promise<string | undefined> {
    if (this.#queued !== undefined) return this.#queued;
    const queued = this.#refreshing.then(() => {
      this.#queued = undefined;
      return this.#read();
    });
    this.#refreshing = this.#queued = queued;
    return queued;
  }

  async #read(): Promise<string | undefined> {
    const { keys, documents, trouble } = await readKeys(this.#paths, this.#filter);
    if (this.#closed) return 'the source is closed';
    if (keys === undefined) {
      for (const follower of this.#followers) lose(follower, trouble);
      return trouble;
    }
    const changes = this.#state.adopt(keys);
    const isFileLost = [...this.#documents].some((file) => !documents.has(file));
    this.#documents = documents;
    for (const follower of this.#followers) this.#tell(follower, changes, isFileLost);
    return undefined;
  }

  /** `isFileLost`: a file has vanished or was truncated, so its keys weren't necessarily deleted on purpose. */
  #tell(follower: Follower, changes: readonly Change[], isFileLost: boolean): void {
    const { subtrees, listener, started, lost } = follower;
    if (lost || !started) listener.connected(this.#paths.join(', '));
    follower.lost = false;
    follower.started = true;
    const own = changes.filter((change) => inSubtrees(subtrees, keyOfChange(change)));
    if (!started || ((lost || isFileLost) && own.some(({ type }) => type === 'delete'))) {
      listener.snapshot(this.#state.snapshot(subtrees));
      return;
    }
    if (changes.length > 0) {
      listener.changes({ revision: this.#state.revision, changes: own, committedAtMs: undefined });
    }
  }
}

function lose(follower: Follower, reason: string): void {
  if (follower.lost) return;
  follower.lost = true;
  follower.listener.disconnected(reason);
}

function fileFilter(pattern: string): Glob {
  try {
    return compileGlob(pattern);
  } catch (error) {
    throw new ConfetdError('usage', `--filter ${JSON.stringify(pattern)}: ${messageOf(error)}`);
  }
}

/** Reports a possible change at every interval, without watching anything. */
export function pollPaths(clock: Clock, intervalMs: number): WatchPaths {
  return (_paths, { onChange }) => {
    const poll = (): void => {
      timer = clock.schedule(intervalMs, poll);
      onChange();
    };
    let timer = clock.schedule(intervalMs, poll);
    return Promise.resolve({ close: () => Promise.resolve(timer.cancel()) });
  };
}
