import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { FSWatcher } from 'chokidar';
import { completeFiles, Debouncer } from '../../lib/fs/index.js';
import { Mutex, mapConcurrently, messageOf } from '../../lib/index.js';
import type { Clock, Timer } from '../../lib/io/index.js';
import { PathEvents } from './path-events.js';

export interface ConfdirWatchOptions {
  readonly clock: Clock;
  /**
   * Called once after each burst of changes, when no more have arrived for a while. The callee has to determine what
   * changed.
   */
  readonly onChange: () => void;
  /** Called at the earliest sign of each change, before anything has been read. `onChange` always follows. */
  readonly onNotice?: () => void;
  /**
   * Called once when watching fails, for example because of too many watches or missing permission. Until it works
   * again, `onChange` is called periodically, whether or not anything has changed.
   */
  readonly onError: (message: string) => void;
}

export interface PathWatcher {
  /** No callback is called after the promise has resolved. */
  close(): Promise<void>;
}

/** Interval for checking the paths themselves. Mounting a file system over one of them causes no event. */
const CHECK_MS = 60_000;
/** The interval if there are no events at all: for a network mount, or below a directory that can't be watched. */
const CHECK_WITHOUT_EVENTS_MS = 2_000;
/**
 * Interval for rereading everything while watching fails, because changes inside files would go unnoticed.
 */
const CHECK_WHILE_FAILING_MS = 30_000;
const MAX_DEPTH = 32;

/** Watches conf.d, templates, helpers and services. */
export function watchConfdir(confdir: string, options: ConfdirWatchOptions): Promise<PathWatcher> {
  const paths = ['conf.d', 'templates', 'helpers', 'services'].map((name) => resolve(confdir, name));
  return watchPaths(paths, options);
}

/**
 * Watches files, and directories with all of their contents. Links are followed, and missing paths may be created
 * later. Resolves once every later change will be reported.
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
  #isCheckQueued = false;
  #states: readonly PathState[] = [];
  #checkTimer: Timer | undefined;
  readonly #debouncer: Debouncer;
  #failing = false;
  /** Whether one of the paths was deleted, or the watcher failed, since the watcher was created. */
  #isWatchLost = false;
  #closed = false;
  readonly #checkMutex = new Mutex();
  /** Closing a file causes no event, although one that was refused because of its writer can be loaded then. */
  readonly #removeListener = completeFiles.onComplete(() => this.#changed());

  constructor(paths: readonly string[], options: ConfdirWatchOptions) {
    this.#paths = paths;
    this.#options = options;
    this.#debouncer = new Debouncer(options.clock, () => {
      if (this.#isWatchLost && !this.#failing) this.#check();
      options.onChange();
    });
  }

  open(): Promise<void> {
    return this.#checkMutex.run(async () => {
      this.#states = await this.#observePaths();
      await this.#restartWatcher();
      this.#scheduleCheck();
    });
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#removeListener();
    this.#checkTimer?.cancel();
    this.#debouncer.cancel();
    await this.#checkMutex.idle();
    this.#pathEvents?.close();
    await this.#watcher?.close();
  }

  /** Returns the states of the paths, and causes a check when one of them may have changed. */
  async #observePaths(): Promise<readonly PathState[]> {
    const events = new PathEvents(this.#options.clock, () => this.#check());
    await Promise.all(this.#paths.map((path) => events.add(path)));
    this.#pathEvents?.close();
    this.#pathEvents = events;
    // One at a time: a mount that hangs must not take all threads of the pool, which also syncs the WAL.
    return await mapConcurrently(this.#paths, 1, statPath);
  }

  /** Creates a new watcher, because a watcher whose directory was replaced would keep watching the old one. */
  async #restartWatcher(): Promise<void> {
    await this.#watcher?.close();
    const present = this.#paths.filter((_path, index) => this.#states[index]?.identity !== MISSING);
    this.#watcher = undefined;
    if (present.length === 0) return;
    const { watch } = await import('chokidar');
    const watcher = watch(present, { ignoreInitial: true, ignorePermissionErrors: true, depth: MAX_DEPTH });
    this.#watcher = watcher;
    watcher.on('all', (event, path) => {
      // A directory that is recreated immediately may even get the same inode, but the watch on it is lost anyway.
      if (event.startsWith('unlink') && this.#paths.includes(path)) this.#isWatchLost = true;
      this.#changed();
    });
    // The events above come only after the changed directory has been read.
    if (this.#options.onNotice !== undefined) watcher.on('raw', () => this.#changed());
    watcher.on('error', (error) => this.#fail(messageOf(error)));
    await new Promise<void>((ready) => {
      watcher.once('ready', () => ready());
      watcher.once('error', () => ready());
    });
  }

  #scheduleCheck(): void {
    this.#checkTimer?.cancel();
    if (this.#closed) return;
    const usualMs = this.#pathEvents?.isComplete === true ? CHECK_MS : CHECK_WITHOUT_EVENTS_MS;
    this.#checkTimer = this.#options.clock.schedule(this.#failing ? CHECK_WHILE_FAILING_MS : usualMs, () =>
      this.#check(),
    );
  }

  /** Checks the paths now, and then schedules the next check. If a check is in progress, another one follows it. */
  #check(): void {
    if (this.#isCheckQueued || this.#closed) return;
    this.#isCheckQueued = true;
    void this.#checkMutex.run(async () => {
      this.#isCheckQueued = false;
      this.#checkTimer?.cancel();
      await this.#compare().catch((error: unknown) => this.#fail(messageOf(error)));
      this.#scheduleCheck();
    });
  }

  async #compare(): Promise<void> {
    const before = this.#states;
    const states = await this.#observePaths();
    if (this.#closed) return;
    this.#states = states;
    const replaced =
      this.#isWatchLost || states.some(({ identity }, index) => identity !== before[index]?.identity);
    if (!this.#isWatchLost) this.#failing = false;
    this.#isWatchLost = false;
    if (replaced) {
      this.#changed();
      await this.#restartWatcher();
    }
    if (replaced || states.some(({ version }, index) => version !== before[index]?.version)) this.#changed();
  }

  #changed(): void {
    if (this.#closed) return;
    this.#options.onNotice?.();
    this.#debouncer.notify();
  }

  #fail(message: string): void {
    // The next check creates a new watcher.
    this.#isWatchLost = true;
    if (this.#failing || this.#closed) return;
    this.#failing = true;
    this.#scheduleCheck();
    this.#options.onError(`can't watch ${this.#paths.join(' and ')}: ${message}`);
  }
}

/** Identifies the file or directory at a path, and its version. */
interface PathState {
  readonly identity: string;
  readonly version: string;
}

const MISSING = 'missing';

async function statPath(path: string): Promise<PathState> {
  try {
    const { dev, ino, birthtimeMs, mtimeMs, size } = await stat(path);
    return { identity: `${dev}:${ino}:${birthtimeMs}`, version: `${mtimeMs}:${size}` };
  } catch {
    return { identity: MISSING, version: '' };
  }
}
