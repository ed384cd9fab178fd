import { messageOf } from '../../lib/index.js';
import type { Clock, Log } from '../../lib/io/index.js';

/** The part of `process` that the lifecycle uses. */
interface SignalTarget {
  on(signal: 'SIGTERM' | 'SIGINT' | 'SIGHUP', listener: () => void): unknown;
  exit(code: number): void;
}

export interface LifecycleOptions {
  /** Whether the daemon runs on a terminal, so that SIGHUP means that the terminal was closed. */
  readonly onTerminal: boolean;
  readonly log: Log;
}

interface Closable {
  close(): Promise<void>;
}

/**
 * The same signal twice within this time counts once: a terminal sends it to both npm and npm's child, and npm forwards it
 * to the child as well.
 */
const DUPLICATE_SIGNAL_MS = 500;

/** The daemon was stopped while it was still starting. */
export class StartInterrupted extends Error {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super('the daemon was stopped during its start');
    this.exitCode = exitCode;
  }
}

/**
 * Decides when the daemon stops, and closes its parts. The first SIGTERM or SIGINT stops it gracefully, and the second one
 * exits immediately. SIGHUP counts as one of them on a terminal; otherwise it requests a reload.
 */
export class Lifecycle {
  /** Resolves when the daemon is to stop. Rejects if that is because of an error. */
  readonly exitCode: Promise<number>;
  /** Stops the daemon with this exit code. Only the first call of `stop` or `fail` counts. */
  stop: (exitCode: number) => void = () => {};
  /** Stops the daemon because of this error, which is the last thing that it prints. */
  fail: (error: Error) => void = () => {};
  readonly #log: Log;
  readonly #parts: Closable[] = [];
  #reload: (() => void) | undefined;

  constructor(process: SignalTarget, clock: Clock, { onTerminal, log }: LifecycleOptions) {
    this.#log = log;
    this.exitCode = new Promise((resolve, reject) => {
      this.stop = resolve;
      this.fail = reject;
    });
    // An error may occur during the start, when nothing awaits the exit code yet.
    this.exitCode.catch(() => {});
    let first: { readonly signal: string; readonly atMs: number } | undefined;
    const stopOn = (signal: string) => () => {
      const atMs = clock.monotonicMs();
      if (first?.signal === signal && atMs - first.atMs < DUPLICATE_SIGNAL_MS) return;
      if (first !== undefined) process.exit(1);
      first = { signal, atMs };
      log.info({}, `${signal}: stopping`);
      this.stop(0);
    };
    const reload = () => {
      log.info({}, 'SIGHUP: reading conf.d and the templates again');
      this.#reload?.();
    };
    process.on('SIGTERM', stopOn('SIGTERM'));
    process.on('SIGINT', stopOn('SIGINT'));
    process.on('SIGHUP', onTerminal ? stopOn('SIGHUP') : reload);
  }

  /** Sets the listener for SIGHUP. */
  onReload(listener: () => void): void {
    this.#reload = listener;
  }

  /**
   * Runs a step of the start that may take long.
   * @throws {@link StartInterrupted} as soon as the daemon is stopped, without waiting for the aborted step.
   */
  async interruptibly<Result>(step: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const abort = new AbortController();
    const interrupted = this.exitCode.then((exitCode) => Promise.reject(new StartInterrupted(exitCode)));
    try {
      return await Promise.race([step(abort.signal), interrupted]);
    } finally {
      abort.abort();
    }
  }

  /** Registers a part for {@link closeAll}, and returns it. */
  add<Part extends Closable>(part: Part): Part {
    this.#parts.push(part);
    return part;
  }

  /** Closes the parts one at a time, in reverse order, so that a part can use earlier ones to the end. Never rejects. */
  async closeAll(): Promise<void> {
    for (const part of this.#parts.splice(0).reverse())
      await part.close().catch((error) => this.#log.error({}, `while stopping: ${messageOf(error)}`));
  }
}
