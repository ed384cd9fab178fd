import { statSync, watch } from 'node:fs';
import { basename, dirname } from 'node:path';
import { Debouncer, PathVersions, watchEntry } from '../../lib/fs/index.ts';
import { messageOf, systemCode } from '../../lib/index.ts';
import type { Clock, Timer } from '../../lib/io/index.ts';
import { printableLine } from '../../lib/text/index.ts';
import { ChangeSignal } from '../change-signal.ts';
import type { KeyStore, Listing, RelistOptions } from '../relisting.ts';
import type { Subtree } from '../source.ts';
import { inSubtrees } from '../subtree.ts';
import { readDirectory } from './read.ts';

export interface DirectorySpec extends RelistOptions {
  readonly type: 'directory';
  readonly path: string;
}

/** A directory with one file for each key, such as a mounted Secret or ConfigMap. */
export class DirectoryStore implements KeyStore {
  readonly name = 'directory';
  readonly nodes: string;
  readonly disconnects = 0;
  readonly #clock: Clock;
  readonly #watches = new Set<Watch>();

  constructor(path: string, clock: Clock) {
    this.nodes = path;
    this.#clock = clock;
  }

  async list(subtrees: readonly Subtree[], watches: boolean, signal: AbortSignal): Promise<Listing> {
    const root = this.nodes;
    const watch = watches ? new Watch(root, this.#clock) : undefined;
    if (watch !== undefined) this.#watches.add(watch);
    try {
      // Another directory at this path, such as an empty mount point, doesn't show that keys were deleted.
      const stats = statSync(root);
      const { dev, ino } = stats;
      watch?.versions.set(root, stats);
      const privateKeys = new Set<string>();
      const keys = await readDirectory(root, {
        isWanted: (key) => inSubtrees(subtrees, key) || subtrees.some((one) => one.startsWith(`${key}/`)),
        onDirectory: (handle, isRead) => watch?.add(handle, isRead),
        onEntry: (path, found) => watch?.versions.set(path, found),
        onPrivate: (key) => privateKeys.add(key),
        signal,
      });
      watch?.compareLater();
      return {
        keys: new Map([...keys].filter(([key]) => inSubtrees(subtrees, key))),
        private: privateKeys,
        description: root,
        changed: watch && ((stop) => watch.changes.after(0, stop).finally(() => this.#end(watch))),
        causeOfDeletion: () => 'deleted',
        versions: new Map([['', { id: `${dev}:${ino}` }]]),
      };
    } catch (error) {
      if (watch !== undefined) this.#end(watch);
      throw new Error(describeError(error), { cause: error });
    }
  }

  close(): Promise<void> {
    for (const watch of this.#watches) this.#end(watch);
    return Promise.resolve();
  }

  #end(watch: Watch): void {
    this.#watches.delete(watch);
    watch.close();
  }
}

/**
 * Watches the directories of one listing. A recursive watcher would follow links that the listing has refused. Events only
 * save time: what was read is also compared every few seconds.
 */
class Watch {
  /** Notified at the end of each burst of changes. */
  readonly changes = new ChangeSignal();
  readonly versions: PathVersions;
  readonly #clock: Clock;
  readonly #debouncer: Debouncer;
  readonly #watchers: { close(): void }[] = [];
  #compareTimer: Timer | undefined;
  #isClosed = false;

  constructor(root: string, clock: Clock) {
    this.versions = new PathVersions(clock);
    this.#clock = clock;
    this.#debouncer = new Debouncer(clock, () => this.changes.notify());
    try {
      this.#watchers.push(watchEntry(dirname(root), basename(root), clock, () => this.#debouncer.notify()));
    } catch {
      // The parent needn't be readable.
    }
  }

  /** Watches which entries a directory has, and the contents of those that are read. */
  add(directory: string, isRead: (name: string) => boolean): void {
    try {
      const watcher = watch(directory, (event, name) => {
        if (event === 'rename' || name === null || isRead(name)) this.#debouncer.notify();
      });
      this.#watchers.push(watcher.on('error', () => this.#debouncer.notify()));
    } catch {
      // The account may have no inotify watch left.
    }
  }

  compareLater(): void {
    if (this.#isClosed) return;
    this.#compareTimer = this.#clock.schedule(this.versions.intervalMs, () => void this.#compare());
  }

  async #compare(): Promise<void> {
    if (!(await this.versions.hasChanged())) this.compareLater();
    else if (!this.#isClosed) this.#debouncer.notify();
  }

  close(): void {
    this.#isClosed = true;
    this.#compareTimer?.cancel();
    for (const watcher of this.#watchers) watcher.close();
    this.#debouncer.cancel();
  }
}

const ADVICE: Readonly<Record<string, string>> = {
  ENOENT: 'create it, or correct --backend',
  ENOTDIR: 'for a file of YAML or JSON, use --backend file',
};

/** Other accounts may choose the names of files, which must not add lines to a log. */
function describeError(error: unknown): string {
  const advice = ADVICE[systemCode(error) ?? ''];
  return printableLine(advice === undefined ? messageOf(error) : `${messageOf(error)}: ${advice}`);
}
