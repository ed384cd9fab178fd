import { once, setMaxListeners } from 'node:events';
import type { SourcePosition } from '../backends/index.ts';
import { type Backoff, backoffMs, Mutex, messageOf } from '../lib/index.ts';
import { type Clock, type Log, sleep, type Timer, unlessAborted } from '../lib/io/index.ts';
import { type ConfigDirectory, type PathWatcher, QUIET_PERIOD_MS } from './confdir/index.ts';

/** Delays before a configuration that couldn't be read is loaded again. */
const RELOAD_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 60_000 };

/** In characters; about 500 files. The list is part of each status, and of the host's record in the store. */
const MAX_FILES_LENGTH = 20_000;

export interface ConfigReloaderDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly confdir: Pick<ConfigDirectory, 'digest' | 'watch'>;
  /** Aborted before `close` is called. */
  readonly closing: AbortSignal;
  /** If false, only `start` and `reload` load the configuration. */
  readonly watchFiles: boolean;
  /** The store's present revision; undefined if the backend has no history, or doesn't answer soon. */
  readonly storePosition: () => Promise<SourcePosition | undefined>;
  /** The revision of the newest keys that the files have received. */
  readonly revision: () => number;
  /** Reads and applies the configuration. New hooks start at `declaredAt`. */
  readonly load: (declaredAt: NoticedChange['position']) => Promise<void>;
}

/** A change of the configuration that has yet to be loaded. */
interface NoticedChange {
  /** Where the store was at the first sign of the change. The hooks that it declares start there. */
  readonly position: Promise<SourcePosition | undefined>;
  /** Aborted when an attempt to load it has ended. */
  readonly attempt: AbortController;
}

/** Decides when a daemon loads its configuration: one load at a time, after each change, and again after a failure. */
export class ConfigReloader {
  readonly #deps: ConfigReloaderDeps;
  /** The digest of the files before they were read, and the revision of the keys after they were applied. */
  #loaded = { digest: '', files: '', revision: 0 };
  #confdirWatcher: PathWatcher | undefined;
  /** The change that the next load includes. */
  #noticed: NoticedChange | undefined;
  /** Consecutive failures to load the configuration. */
  #failures = 0;
  #retryTimer: Timer | undefined;
  readonly #loadMutex = new Mutex();
  /** The number of loads that are running or queued. */
  #loads = 0;

  constructor(deps: ConfigReloaderDeps) {
    this.#deps = deps;
  }

  get digest(): string {
    return this.#loaded.digest;
  }

  /** See `config_files` in render.proto. */
  get files(): string | undefined {
    const { files } = this.#loaded;
    return files === '' || files.length > MAX_FILES_LENGTH ? undefined : files;
  }

  /** Makes the first attempt to load the configuration. Hooks without a checkpoint start at `position`. */
  async start(position: SourcePosition | undefined): Promise<void> {
    const { confdir, watchFiles } = this.#deps;
    this.#noticed = { position: Promise.resolve(position), attempt: new AbortController() };
    // Start watching before reading, so that no change in between is missed.
    if (watchFiles) {
      this.#confdirWatcher = await confdir.watch({
        onNotice: () => void this.#notice(),
        onChange: () => void this.reload(),
      });
    }
    await this.reload();
  }

  /** Loads conf.d and the templates, once `after` has resolved. Never rejects: a failure is logged and retried. */
  reload(after?: Promise<unknown>): Promise<void> {
    this.#notice();
    this.#loads++;
    return this.#loadMutex.run(async () => {
      const before = this.#loaded;
      const noticed = this.#takeNoticed();
      try {
        if (after !== undefined) await after;
        // The status must have the new digest by the time of the event that announces the configuration.
        const lines: string[] = [];
        const digest = await this.#deps.confdir.digest((line) => lines.push(line));
        const found = { digest, files: lines.join('\n') };
        this.#loaded = { ...before, ...found };
        await this.#deps.load(noticed.position);
        this.#loaded = { ...found, revision: this.#deps.revision() };
        this.#failures = 0;
      } catch (error) {
        this.#loaded = before;
        this.#noticed?.attempt.abort();
        this.#noticed = noticed;
        this.#scheduleRetry(messageOf(error));
      }
      this.#loads--;
      noticed.attempt.abort();
    });
  }

  /**
   * Resolves once the configuration on disk is loaded, unless only a SIGHUP may load it. The result is the revision for
   * which the files that it has changed are pending, or undefined if the signal has aborted first.
   */
  async catchUpWithDisk(signal: AbortSignal): Promise<number | undefined> {
    const { confdir, watchFiles, clock } = this.#deps;
    for (let previous = ''; !signal.aborted && !this.#deps.closing.aborted;) {
      const onDisk = watchFiles ? await confdir.digest() : undefined;
      await unlessAborted(this.#loadMutex.idle(), signal);
      if (signal.aborted) break;
      // After a restore, the keys may be at a lower revision than they were.
      if (onDisk === undefined || onDisk === this.digest)
        return Math.min(this.#loaded.revision, this.#deps.revision());
      // As with the watcher, a deployment has ended when its files have stopped changing.
      if (onDisk === previous) void this.reload();
      previous = onDisk;
      await sleep(clock, QUIET_PERIOD_MS, signal);
    }
    return undefined;
  }

  /**
   * Resolves with 0 once the changes of the configuration that were noticed so far are loaded, since they may declare a hook
   * for the caller's keys. Resolves with undefined if the signal aborts first. Unlike `catchUpWithDisk`, it reads nothing.
   */
  async loadNoticedChange(signal: AbortSignal): Promise<0 | undefined> {
    if (this.#noticed === undefined && this.#loads === 0) return 0;
    const attempt = this.#noticed?.attempt.signal;
    if (attempt?.aborted === false) await unlessAborted(once(attempt, 'abort'), signal);
    else await unlessAborted(this.#loadMutex.idle(), signal);
    return signal.aborted ? undefined : 0;
  }

  async close(): Promise<void> {
    this.#retryTimer?.cancel();
    await this.#confdirWatcher?.close();
  }

  #notice(): NoticedChange {
    if (this.#noticed !== undefined) return this.#noticed;
    const attempt = new AbortController();
    // Each caller that waits for a change listens to the signal.
    setMaxListeners(0, attempt.signal);
    this.#noticed = { position: this.#deps.storePosition().catch(() => undefined), attempt };
    return this.#noticed;
  }

  /** Takes the noticed change for a load that is beginning. A later change needs its own load, since this one may miss it. */
  #takeNoticed(): NoticedChange {
    const noticed = this.#notice();
    this.#noticed = undefined;
    return noticed;
  }

  /** Retries a failed load. The error may be temporary, because invalid content in conf.d is reported as a problem, never thrown. */
  #scheduleRetry(reason: string): void {
    if (this.#deps.closing.aborted) return;
    const delayMs = backoffMs(this.#failures++, RELOAD_BACKOFF);
    const message = `the configuration can't be loaded: ${reason}; retrying in ${delayMs / 1000} s`;
    this.#deps.log.error({ delayMs }, message);
    this.#retryTimer?.cancel();
    this.#retryTimer = this.#deps.clock.schedule(delayMs, () => void this.reload());
  }
}
