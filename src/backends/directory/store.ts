import { statSync, watch } from 'node:fs';
import { basename, dirname } from 'node:path';
import { Debouncer, watchEntry } from '../../lib/fs/index.js';
import { messageOf, systemCode } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';
import { printableLine } from '../../lib/text/index.js';
import { ChangeSignal } from '../change-signal.js';
import type { KeyStore, Listing, RelistOptions } from '../relisting.js';
import type { Subtree } from '../source.js';
import { inSubtrees } from '../subtree.js';
import { readDirectory } from './read.js';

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
      const { dev, ino } = statSync(root);
      const keys = await readDirectory(root, {
        isWanted: (key) => inSubtrees(subtrees, key) || subtrees.some((one) => one.startsWith(`${key}/`)),
        onDirectory: (handle, isRead) => watch?.add(handle, isRead),
        signal,
      });
      return {
        keys: new Map([...keys].filter(([key]) => inSubtrees(subtrees, key))),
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

/** Watches the directories of one listing. A recursive watcher would follow links that the listing has refused. */
class Watch {
  /** Notified at the end of each burst of changes. */
  readonly changes = new ChangeSignal();
  readonly #debouncer: Debouncer;
  readonly #watchers: { close(): void }[] = [];

  constructor(root: string, clock: Clock) {
    this.#debouncer = new Debouncer(clock, () => this.changes.notify());
    try {
      this.#watchers.push(watchEntry(dirname(root), basename(root), clock, () => this.#debouncer.notify()));
    } catch {
      // The parent needn't be readable. A root that is replaced is then noticed at the next interval.
    }
  }

  /** Watches which entries a directory has, and the contents of those that are read. */
  add(directory: string, isRead: (name: string) => boolean): void {
    const watcher = watch(directory, (event, name) => {
      if (event === 'rename' || name === null || isRead(name)) this.#debouncer.notify();
    });
    this.#watchers.push(watcher.on('error', (error) => this.changes.fail(error)));
  }

  close(): void {
    for (const watcher of this.#watchers) watcher.close();
    this.#debouncer.cancel();
  }
}

const ADVICE: Readonly<Record<string, string>> = {
  ENOENT: 'create it, or correct --backend',
  ENOTDIR: 'for a file of YAML or JSON, use --backend file',
  ENOSPC: 'raise fs.inotify.max_user_watches, or use --watch=false',
};

/** Other accounts may choose the names of files, which must not add lines to a log. */
function describeError(error: unknown): string {
  const advice = ADVICE[systemCode(error) ?? ''];
  return printableLine(advice === undefined ? messageOf(error) : `${messageOf(error)}: ${advice}`);
}
