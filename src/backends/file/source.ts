import { isDeepStrictEqual } from 'node:util';
import { ConfetdError, compileGlob, type Glob, Mutex, messageOf } from '../../lib/index.ts';
import { type Clock, unlessAborted } from '../../lib/io/index.ts';
import { deletionsOf, LocalRevisions } from '../local-revisions.ts';
import type { KeyUpdate, Snapshot, Source, SourceListener, SourceSubscription, Subtree } from '../source.ts';
import { inSubtrees, keyOfChange } from '../subtree.ts';
import { readKeys } from './read.ts';

export interface FileSpec {
  readonly type: 'file';
  /** Files, or directories whose files are read in the order of their names. */
  readonly paths: readonly string[];
  /** The paths of higher layers of files. Their lists and nulls remove keys from this layer, but their keys aren't added. */
  readonly above?: readonly string[];
  /** A pattern (Go's path.Match) for the names of files in directories; all files by default. */
  readonly filter?: string;
  /** Rejects what `confetctl apply` rejects, such as duplicates. */
  readonly strict?: boolean;
  /** How often watched files are read although no change was reported. */
  readonly intervalMs?: number;
}

/**
 * Reports when files, or directories or their contents, may have changed. Resolves once every later change will be
 * reported.
 */
export type WatchPaths = (
  paths: readonly string[],
  listener: { readonly onChange: () => void },
) => Promise<{ close(): Promise<void> }>;

/** What a snapshot says about the files. */
type Facts = Pick<Snapshot, 'isIntact' | 'hasBlankFile' | 'emptyDirectories' | 'ignored'>;

interface FileSubscriber {
  readonly subtrees: readonly Subtree[];
  readonly listener: SourceListener;
  /** Whether the current outage has been reported to it. */
  disconnected: boolean;
  /** As in its last snapshot; undefined until the first. */
  facts?: Facts;
  /** As at the last read. */
  emptyDirectories?: Facts['emptyDirectories'];
}

/**
 * The keys of YAML and JSON files. If several files have the same key, the last one wins. Revisions count the changes
 * that this process has seen, from 1. While a file can't be read or parsed, the last valid state stays in effect.
 *
 * Files aren't a `KeyStore`, which each subscription lists for itself, and retries after a delay. Parsing a file can take
 * seconds, so all subscriptions share one read. An invalid file stays invalid until somebody changes it, so `refresh`
 * fails at once, and the next attempt waits for that change.
 */
export class FileSource implements Source {
  readonly name = 'file';
  readonly #spec: Omit<FileSpec, 'type'>;
  readonly #watch: WatchPaths;
  readonly #filter: Glob | undefined;
  readonly #subscribers = new Set<FileSubscriber>();
  readonly #revisions: LocalRevisions;
  #watcher: Promise<{ close(): Promise<void> }> | undefined;
  readonly #refreshMutex = new Mutex();
  /** A refresh that is queued but hasn't started; further requests share it. */
  #queued: Promise<string | undefined> | undefined;
  /** The files that weren't blank at the last successful read. */
  #documents: ReadonlySet<string> = new Set();
  /** The most files that haven't been blank at the same time. */
  #maxDocuments = 0;
  #facts: Facts = {};
  #closed = false;

  /** @throws `usage` if the filter isn't a valid pattern. */
  constructor(spec: Omit<FileSpec, 'type'>, watch: WatchPaths) {
    const { paths, filter = '*' } = spec;
    this.#spec = spec;
    this.#watch = watch;
    this.#filter = filter === '*' ? undefined : compileFilter(filter);
    this.#revisions = new LocalRevisions(`file:${paths.join(',')}`, this.#filter && filter);
  }

  async load(subtrees: readonly Subtree[], signal: AbortSignal): Promise<Snapshot> {
    const error = await unlessAborted(this.#refresh(), signal);
    if (signal.aborted) throw new ConfetdError('source', 'the files were not read in time');
    if (error !== undefined) throw new ConfetdError('source', error);
    return this.#snapshot(subtrees);
  }

  subscribe(subtrees: readonly Subtree[], listener: SourceListener): SourceSubscription {
    const subscriber: FileSubscriber = { subtrees, listener, disconnected: false };
    this.#subscribers.add(subscriber);
    this.#watcher ??= this.#startWatching();
    void this.#watcher.then(() => this.#refresh());
    return {
      close: async () => {
        this.#subscribers.delete(subscriber);
        if (this.#subscribers.size === 0) await this.#stopWatching();
      },
    };
  }

  async refresh(signal: AbortSignal): Promise<boolean> {
    await this.load([], signal);
    return true;
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#subscribers.clear();
    await this.#stopWatching();
    await this.#refreshMutex.idle();
  }

  #snapshot(subtrees: readonly Subtree[]): Snapshot {
    return { ...this.#revisions.snapshot(subtrees), ...this.#facts };
  }

  async #startWatching(): Promise<{ close(): Promise<void> }> {
    const { paths, above = [] } = this.#spec;
    try {
      return await this.#watch([...paths, ...above], { onChange: () => void this.#refresh() });
    } catch (error) {
      const message = `can't watch ${paths.join(', ')}: ${String(error)}`;
      for (const subscriber of this.#subscribers) reportOutage(subscriber, message);
      return { close: () => Promise.resolve() };
    }
  }

  async #stopWatching(): Promise<void> {
    const watcher = await this.#watcher;
    this.#watcher = undefined;
    await watcher?.close();
  }

  /** Rereads all files and notifies the subscribers. Returns the error, if there is one. */
  #refresh(): Promise<string | undefined> {
    this.#queued ??= this.#refreshMutex.run(() => {
      this.#queued = undefined;
      return this.#read();
    });
    return this.#queued;
  }

  async #read(): Promise<string | undefined> {
    const result = await readKeys(this.#spec.paths, this.#filter, this.#spec.strict, this.#spec.above);
    if (this.#closed) return 'the source is closed';
    if (result.error !== undefined) {
      for (const subscriber of this.#subscribers) reportOutage(subscriber, result.error);
      return result.error;
    }
    const { keys, converted, documents, hasBlankFile, emptyDirectories, ignored } = result;
    const changes = this.#revisions.update(keys, converted);
    const isFileLost = [...this.#documents].some((file) => !documents.has(file));
    this.#documents = documents;
    this.#maxDocuments = Math.max(this.#maxDocuments, documents.size);
    const isIntact = documents.size > 0 && !hasBlankFile && documents.size === this.#maxDocuments;
    this.#facts = { isIntact, hasBlankFile, emptyDirectories, ignored };
    for (const subscriber of this.#subscribers) this.#notify(subscriber, changes, isFileLost);
    return undefined;
  }

  /**
   * `isFileLost` means that a file has vanished or was truncated, so its keys weren't necessarily deleted on purpose.
   */
  #notify(subscriber: FileSubscriber, changes: readonly KeyUpdate[], isFileLost: boolean): void {
    const { subtrees, listener, facts: last, disconnected } = subscriber;
    const { isIntact, hasBlankFile, emptyDirectories, ignored } = this.#facts;
    if (disconnected || last === undefined) listener.connected(this.#spec.paths.join(', '));
    subscriber.disconnected = false;
    const relevant = changes.filter((change) => inSubtrees(subtrees, keyOfChange(change)));
    const mayHaveLost = (disconnected || isFileLost) && relevant.some(({ type }) => type === 'delete');
    // A repair may change no key, and still release what was blocked.
    const isRepaired =
      (isIntact && !last?.isIntact) ||
      (last?.hasBlankFile && !hasBlankFile) ||
      (changes.length === 0 && !isDeepStrictEqual(subscriber.emptyDirectories, emptyDirectories));
    subscriber.emptyDirectories = emptyDirectories;
    if (last === undefined || mayHaveLost || isRepaired || last.ignored !== ignored) {
      subscriber.facts = this.#facts;
      listener.snapshot(this.#snapshot(subtrees));
      return;
    }
    if (changes.length > 0) {
      const deletions = deletionsOf(relevant, () => 'deleted');
      listener.changes({
        revision: this.#revisions.revision,
        changes: relevant,
        deletions,
        committedAtMs: undefined,
      });
    }
  }
}

function reportOutage(subscriber: FileSubscriber, reason: string): void {
  if (subscriber.disconnected) return;
  subscriber.disconnected = true;
  subscriber.listener.disconnected(reason);
}

function compileFilter(pattern: string): Glob {
  try {
    if (pattern.includes('**/'))
      throw new Error('the filter applies to the names of files in all subdirectories: leave out **/');
    return compileGlob(pattern);
  } catch (error) {
    throw new ConfetdError('usage', `--filter ${JSON.stringify(pattern)}: ${messageOf(error)}`);
  }
}

/**
 * Reports a possible change at every interval, besides those that `watch` finds. Even watched files need that, because a
 * read can fail, or give other keys, while no file changes.
 */
export function pollPaths(clock: Clock, intervalMs: number, watch?: WatchPaths): WatchPaths {
  return async (paths, listener) => {
    const watcher = watch && (await watch(paths, listener));
    const poll = (): void => {
      timer = clock.schedule(intervalMs, poll);
      listener.onChange();
    };
    let timer = clock.schedule(intervalMs, poll);
    return { close: () => Promise.resolve(timer.cancel()).then(() => watcher?.close()) };
  };
}
