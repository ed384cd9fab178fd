import { join, resolve } from 'node:path';
import type { FSWatcher } from 'chokidar';
import { completeFiles, Debouncer, PathVersions, readdir } from '../../lib/fs/index.ts';
import { Mutex } from '../../lib/index.ts';
import type { Clock, Timer } from '../../lib/io/index.ts';
import { PathEvents } from './path-events.ts';

export interface ConfdirWatchOptions {
  readonly clock: Clock;
  /**
   * Called once after each burst of changes, when no more have arrived for a while. The callee has to determine what
   * changed.
   */
  readonly onChange: () => void;
  /** Called at the earliest sign of each change, before anything has been read. `onChange` always follows. */
  readonly onNotice?: () => void;
}

export interface PathWatcher {
  /** No callback is called after the promise has resolved. */
  close(): Promise<void>;
}

/** Bounds for one tree. Its readers refuse more than 10,000 files, but skip some. */
const MAX_ENTRIES = 20_000;
const MAX_DEPTH = 32;

/** Watches conf.d, templates, helpers and services. */
export function watchConfdir(confdir: string, options: ConfdirWatchOptions): Promise<PathWatcher> {
  const paths = ['conf.d', 'templates', 'helpers', 'services'].map((name) => resolve(confdir, name));
  return watchPaths(paths, options);
}

/**
 * Watches files, and directories with all of their contents. Links are followed, and missing paths may be created
 * later. Resolves once every later change will be reported.
 *
 * An event is only a hint that saves time. All files are also compared every few seconds, so a change is reported even if
 * it causes no event, or nothing can be watched.
 */
export async function watchPaths(
  paths: readonly string[],
  options: ConfdirWatchOptions,
): Promise<PathWatcher> {
  const watch = new DebouncedWatcher(paths, options);
  await watch.open();
  return watch;
}

class DebouncedWatcher implements PathWatcher {
  readonly #paths: readonly string[];
  readonly #options: ConfdirWatchOptions;
  #watcher: FSWatcher | undefined;
  #pathEvents: PathEvents | undefined;
  #trees: Trees | undefined;
  #compareTimer: Timer | undefined;
  readonly #debouncer: Debouncer;
  /** Whether one of the paths was deleted, or the watcher failed, since the watcher was created. */
  #isWatchLost = false;
  #closed = false;
  readonly #mutex = new Mutex();
  #isCompareQueued = false;
  /** Closing a file causes no event, although one that was refused because of its writer can be loaded then. */
  readonly #removeListener = completeFiles.onComplete(() => this.#changed());
  /** The comparisons go on, and the next change brings a new watcher. */
  readonly #onWatchFailed = (): void => {
    this.#isWatchLost = true;
  };

  constructor(paths: readonly string[], options: ConfdirWatchOptions) {
    this.#paths = paths;
    this.#options = options;
    this.#debouncer = new Debouncer(options.clock, () => void this.#report());
  }

  open(): Promise<void> {
    return this.#mutex.run(() => this.#observe());
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#removeListener();
    this.#compareTimer?.cancel();
    this.#debouncer.cancel();
    await this.#mutex.idle();
    this.#pathEvents?.close();
    await this.#watcher?.close();
  }

  /** The versions are renewed before the caller reads the files, so that a comparison finds only what it hasn't read. */
  async #report(): Promise<void> {
    await this.#mutex.run(() => this.#observe());
    if (!this.#closed) this.#options.onChange();
  }

  async #observe(): Promise<void> {
    if (this.#closed) return;
    await this.#watchRoutes();
    const before = this.#trees?.roots;
    const trees = await observeTrees(this.#paths, this.#options.clock);
    this.#trees = trees;
    const present = this.#paths.filter((_path, index) => trees.roots[index] !== MISSING);
    if (this.#isWatchLost || trees.roots.some((root, index) => root !== before?.[index]))
      await this.#restartWatcher(present).catch(this.#onWatchFailed);
    this.#scheduleCompare();
  }

  async #watchRoutes(): Promise<void> {
    const events = new PathEvents(this.#options.clock, () => this.#compare(true));
    await Promise.all(this.#paths.map((path) => events.add(path)));
    this.#pathEvents?.close();
    this.#pathEvents = events;
  }

  /** Creates a new watcher, because a watcher whose directory was replaced would keep watching the old one. */
  async #restartWatcher(paths: string[]): Promise<void> {
    await this.#watcher?.close();
    this.#watcher = undefined;
    this.#isWatchLost = false;
    if (paths.length === 0) return;
    const { watch } = await import('chokidar');
    const watcher = watch(paths, { ignoreInitial: true, ignorePermissionErrors: true, depth: MAX_DEPTH });
    this.#watcher = watcher;
    watcher.on('all', (event, path) => {
      // A directory that is recreated immediately may even get the same inode, but the watch on it is lost anyway.
      if (event.startsWith('unlink') && this.#paths.includes(path)) this.#isWatchLost = true;
      this.#changed();
    });
    // The events above come only after the changed directory has been read.
    if (this.#options.onNotice !== undefined) watcher.on('raw', () => this.#changed());
    watcher.on('error', this.#onWatchFailed);
    await new Promise<void>((ready) => {
      watcher.once('ready', () => ready());
      watcher.once('error', () => ready());
    });
  }

  #scheduleCompare(): void {
    this.#compareTimer?.cancel();
    if (this.#closed || this.#trees === undefined) return;
    this.#compareTimer = this.#options.clock.schedule(this.#trees.versions.intervalMs, () =>
      this.#compare(false),
    );
  }

  /** `hasNewRoute`: a directory or a link that leads to one of the paths has changed. */
  #compare(hasNewRoute: boolean): void {
    if (this.#isCompareQueued) return;
    this.#isCompareQueued = true;
    void this.#mutex.run(async () => {
      this.#isCompareQueued = false;
      if (this.#closed) return;
      if (hasNewRoute) await this.#watchRoutes();
      if (await this.#trees?.versions.hasChanged()) this.#changed();
      else this.#scheduleCompare();
    });
  }

  #changed(): void {
    if (this.#closed) return;
    this.#options.onNotice?.();
    this.#debouncer.notify();
  }
}

interface Trees {
  /** Identifies the file or directory at each of the paths. */
  readonly roots: readonly string[];
  /** Of the paths and all that is below them, except in hidden directories, which nobody reads. */
  readonly versions: PathVersions;
}

const MISSING = 'missing';

async function observeTrees(paths: readonly string[], clock: Clock): Promise<Trees> {
  const versions = new PathVersions(clock);
  const roots: string[] = [];
  for (const root of paths) {
    const limit = versions.size + MAX_ENTRIES;
    // Links can form a cycle.
    const visited = new Set<string>();
    const visit = async (path: string, depth: number, isHidden: boolean): Promise<string> => {
      const stats = await versions.add(path);
      if (stats === undefined) return MISSING;
      const identity = `${stats.dev}:${stats.ino}:${stats.birthtimeMs}`;
      if (!stats.isDirectory() || isHidden || depth > MAX_DEPTH || visited.has(identity)) return identity;
      visited.add(identity);
      for (const name of await readdir(path).catch(() => []))
        if (versions.size < limit) await visit(join(path, name), depth + 1, name.startsWith('.'));
      return identity;
    };
    roots.push(await visit(root, 0, false));
  }
  return { roots, versions };
}
