import type { Clock, Log } from '../../lib/io/index.js';

/** The part of `process` that delivers signals. */
export interface SignalledProcess {
  on(signal: 'SIGTERM' | 'SIGINT' | 'SIGHUP', listener: () => void): unknown;
  exit(code: number): void;
}

export interface EndingOptions {
  /** Whether SIGHUP means that the terminal was closed. */
  readonly onTerminal: boolean;
  readonly reload: () => void;
  readonly log: Log;
}

/**
 * The same signal again within this time counts as one request: a terminal sends it to npm and its child, and npm
 * forwards it to the child as well.
 */
const SAME_REQUEST_MS = 500;

/**
 * Decides when the daemon ends: gracefully on the first SIGTERM or SIGINT, immediately on the second, when the member
 * halts, or when a supervised command exits. SIGHUP ends a daemon that runs on a terminal, because the terminal was
 * closed; otherwise it requests a reload.
 */
export class Ending {
  /** The exit code. Rejects if an error ends the daemon. */
  readonly reached: Promise<number>;
  /** Ends the daemon with this exit code. Only the first call counts. */
  reach: (code: number) => void = () => undefined;
  /** Ends the daemon because of this error, which is then the last thing that it prints. */
  fail: (reason: Error) => void = () => undefined;

  constructor(process: SignalledProcess, clock: Clock, { onTerminal, reload, log }: EndingOptions) {
    this.reached = new Promise((resolve, reject) => {
      this.reach = resolve;
      this.fail = reject;
    });
    // The error may come while the daemon is still starting, when nothing waits for the end yet.
    this.reached.catch(() => {});
    let last: { readonly signal: string; readonly atMs: number } | undefined;
    const end = (signal: string) => () => {
      const atMs = clock.monotonicMs();
      if (last?.signal === signal && atMs - last.atMs < SAME_REQUEST_MS) return;
      if (last !== undefined) process.exit(1);
      last = { signal, atMs };
      log.info({}, `${signal}: stopping`);
      this.reach(0);
    };
    process.on('SIGTERM', end('SIGTERM'));
    process.on('SIGINT', end('SIGINT'));
    process.on(
      'SIGHUP',
      onTerminal
        ? end('SIGHUP')
        : () => {
            log.info({}, 'SIGHUP: reading conf.d and the templates again');
            reload();
          },
    );
  }
}
