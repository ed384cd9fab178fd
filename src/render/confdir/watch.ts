import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { FSWatcher } from 'chokidar';
import { messageOf } from '../../lib/index.js';
import type { Clock, Timer } from '../../lib/io/index.js';

export interface WatchOptions {
  readonly clock: Clock;
  /**
   * Called once after each burst of changes, when no more have arrived for a while. The callee has to determine what
   * changed.
   */
  readonly onChange: () => void;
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

const QUIET_MS = 200;
/** Caps the debounce, so that continuous writes can't delay the callback forever. */
const MAX_WAIT_MS = 5_000;
/**
 * Interval for checking the paths themselves: events get lost when a directory is deleted and recreated, or swapped.
 */
const CHECK_MS = 2_000;
const CHECK_WHILE_MISSING_MS = 250;
/**
 * Interval for rereading everything while the system refuses to watch, because changes inside files would go unnoticed.
 */
const CHECK_WHILE_FAILING_MS = 30_000;
const MAX_DEPTH = 32;

/** Watches conf.d, templates and services. */
export function watchConfdir(confdir: string, options: WatchOptions): Promise<PathWatcher> {
  const required = [resolve(confdir, 'conf.d'), resolve(confdir, 'templates')];
  return watchPaths(required, options, [resolve(confdir, 'services')]);
}

/**
 * Watches files, and directories with all of their contents. Links are followed, and missing paths may be created
 * later. Resolves once every later change will be reported. `optional`: paths that are usually missing, so that nobody
 * waits for them.
 */
export async function watchPaths(
  paths: readonly string[],
  options: WatchOptions,
  optional: readonly string[] = [],
): Promise<PathWatcher> {
  const watch = new PathWatch(paths, options, optional);
  await watch.open();
  return watch;
}

class PathWatch implements PathWatcher {
  /** The required paths come first. */
  readonly #paths: readonly string[];
  readonly #required: number;
  readonly #options: WatchOptions;
  #watcher: FSWatcher | undefined;
  #marks: readonly Mark[] = [];
  #checkTimer: Timer | undefined;
  #quietTimer: Timer | undefined;
  #burstStart = 0;
  #failing = false;
  /** Whether one of the paths was deleted, or the watcher failed, since the watcher was created. */
  #unwatched = false;
  #closed = false;
  /** The check in progress, so that closing can wait for it. */
  #checking: Promise<void> = Promise.resolve();

  constructor(paths: readonly string[], options: WatchOptions, optional: readonly string[]) {
    this.#paths = [...paths, ...optional];
    this.#required = paths.length;
    this.#options = options;
  }

  async open(): Promise<void> {
    this.#marks = await Promise.all(this.#paths.map(markOf));
    await this.#arm();
    this.#checkLater();
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#checkTimer?.cancel();
    this.#quietTimer?.cancel();
    await this.#checking;
    await this.#watcher?.close();
  }

  /** Creates a new watcher, because a watcher whose directory was replaced would keep watching the old one. */
  async #arm(): Promise<void> {
    await this.#watcher?.close();
    const present = this.#paths.filter((_path, at) => this.#marks[at]?.identity !== MISSING);
    this.#watcher = undefined;
    if (present.length === 0) return;
    const { watch } = await import('chokidar');
    const watcher = watch(present, { ignoreInitial: true, ignorePermissionErrors: true, depth: MAX_DEPTH });
    this.#watcher = watcher;
    watcher.on('all', (event, path) => {
      // A directory that is recreated immediately may even get the same inode, but the watch on it is lost anyway.
      if (event.startsWith('unlink') && this.#paths.includes(path)) this.#unwatched = true;
      this.#changed();
    });
    watcher.on('error', (error) => this.#fail(messageOf(error)));
    await new Promise<void>((ready) => {
      watcher.once('ready', () => ready());
      watcher.once('error', () => ready());
    });
  }

  #checkLater(): void {
    if (this.#closed) return;
    const missing = this.#marks.slice(0, this.#required).some(({ identity }) => identity === MISSING);
    const usualMs = missing ? CHECK_WHILE_MISSING_MS : CHECK_MS;
    this.#checkTimer = this.#options.clock.schedule(this.#failing ? CHECK_WHILE_FAILING_MS : usualMs, () => {
      this.#checking = this.#checkNow();
    });
  }

  /** Checks the paths without waiting for the interval. If a check is in progress, another one follows it. */
  #checkSoon(): void {
    this.#checkTimer?.cancel();
    this.#checking = this.#checking.then(() => {
      this.#checkTimer?.cancel();
      return this.#checkNow();
    });
  }

  #checkNow(): Promise<void> {
    return this.#compare()
      .catch((error: unknown) => this.#fail(messageOf(error)))
      .then(() => this.#checkLater());
  }

  async #compare(): Promise<void> {
    const before = this.#marks;
    const marks = await Promise.all(this.#paths.map(markOf));
    if (this.#closed) return;
    this.#marks = marks;
    const replaced = this.#unwatched || marks.some(({ identity }, at) => identity !== before[at]?.identity);
    if (!this.#unwatched) this.#failing = false;
    this.#unwatched = false;
    if (replaced) await this.#arm();
    if (replaced || marks.some(({ version }, at) => version !== before[at]?.version)) this.#changed();
  }

  #changed(): void {
    if (this.#closed) return;
    const { clock } = this.#options;
    const now = clock.monotonicMs();
    if (this.#quietTimer === undefined) this.#burstStart = now;
    this.#quietTimer?.cancel();
    const delayMs = Math.max(0, Math.min(QUIET_MS, this.#burstStart + MAX_WAIT_MS - now));
    this.#quietTimer = clock.schedule(delayMs, () => {
      this.#quietTimer = undefined;
      if (this.#unwatched && !this.#failing) this.#checkSoon();
      if (!this.#closed) this.#options.onChange();
    });
  }

  #fail(message: string): void {
    // The next check creates a new watcher.
    this.#unwatched = true;
    if (this.#failing || this.#closed) return;
    this.#failing = true;
    this.#options.onError(`can't watch ${this.#paths.join(' and ')}: ${message}`);
  }
}

/** Identifies the file or directory at a path, and its version. */
interface Mark {
  readonly identity: string;
  readonly version: string;
}

const MISSING = 'missing';

async function markOf(path: string): Promise<Mark> {
  try {
    const { dev, ino, birthtimeMs, mtimeMs, size } = await stat(path);
    return { identity: `${dev}:${ino}:${birthtimeMs}`, version: `${mtimeMs}:${size}` };
  } catch {
    return { identity: MISSING, version: '' };
  }
}
