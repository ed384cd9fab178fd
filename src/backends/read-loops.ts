import { addAbortListener } from 'node:events';
import { type Backoff, backoffMs, defer, messageOf } from '../lib/index.ts';
import { type Clock, type Random, sleep } from '../lib/io/index.ts';
import { ChangeSignal } from './change-signal.ts';
import { configuredBackoff, REREAD_GAP_MS, type SourceListener, type SourceTiming } from './source.ts';

export const READ_TIMEOUT_MS = 15_000;
const READ_BACKOFF: Backoff = { initialMs: 100, maxMs: 10_000 };

/** The clock for delays between attempts, and the source of their jitter. */
export interface RetryDeps {
  readonly clock: Clock;
  readonly random: Random;
}

/** How one subscription reads all of its keys. */
export interface Reader<Result> {
  /** Rejects with a message for users. */
  read(): Promise<Result>;
  /** The argument of {@link SourceListener.connected}. */
  describe(result: Result): string;
  /** Passes on what is new. `followsOutage` says that the store was unavailable since the previous result. */
  deliver(result: Result, followsOutage: boolean): void;
  /** Resolves when the next read is due, or when the signal aborts. A rejection counts as an outage. */
  untilDue(result: Result, signal: AbortSignal): Promise<void>;
  /** A further delay before that read, so that it covers a burst of changes. */
  readonly debounceMs?: number;
  /** `failures` is the number of earlier consecutive failures. */
  retryDelayMs(failures: number): number;
}

/** The loops of subscriptions that read their store again and again: when a read is due, after a failure, and on request. */
export class ReadLoops {
  readonly #requests = new ChangeSignal();
  readonly #progress = new ChangeSignal();
  /** For each loop, the number of requests that had arrived when its last successful read began. */
  readonly #loops = new Set<{ served: number }>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs one loop until the signal aborts, and reports the beginning and the end of each outage. Never rejects. */
  async run<Result>(
    reader: Reader<Result>,
    listener: Pick<SourceListener, 'connected' | 'disconnected'>,
    signal: AbortSignal,
  ): Promise<void> {
    const loop = { served: 0 };
    this.#loops.add(loop);
    /** Undefined while the store isn't connected. */
    let description: string | undefined;
    for (let failures = 0; !signal.aborted;) {
      const requests = this.#requests.count;
      try {
        const result = await reader.read();
        if (signal.aborted) break;
        const previous = description;
        description = reader.describe(result);
        if (description !== previous) listener.connected(description);
        reader.deliver(result, failures > 0);
        failures = 0;
        loop.served = requests;
        this.#progress.notify();
        await this.#idle(requests, signal, (idle) => reader.untilDue(result, idle));
        if (reader.debounceMs !== undefined) await sleep(this.#clock, reader.debounceMs, signal);
      } catch (error) {
        if (signal.aborted) break;
        if (description !== undefined || failures === 0) listener.disconnected(messageOf(error));
        description = undefined;
        const delayMs = reader.retryDelayMs(failures++);
        await this.#idle(requests, signal, (idle) => sleep(this.#clock, delayMs, idle));
      }
    }
    this.#loops.delete(loop);
    this.#progress.notify();
  }

  /**
   * Resolves when each loop has delivered a read that began after this call, or when the signal aborts. Callers that
   * arrive before a read begins share it.
   */
  async request(signal: AbortSignal): Promise<void> {
    this.#requests.notify();
    const wanted = this.#requests.count;
    while (!signal.aborted && [...this.#loops].some(({ served }) => served < wanted))
      await this.#progress.after(this.#progress.count, signal);
  }

  /** Runs the wait between two reads. A request beyond the first `requests` ends it, but not before `REREAD_GAP_MS`. */
  async #idle(
    requests: number,
    signal: AbortSignal,
    wait: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    if (signal.aborted) return;
    const done = new AbortController();
    const stop = (): void => done.abort();
    using _stop = defer(stop);
    using _listener = addAbortListener(signal, stop);
    const requested = Promise.all([
      this.#requests.after(requests, done.signal),
      sleep(this.#clock, REREAD_GAP_MS, done.signal),
    ]);
    await Promise.race([wait(done.signal), requested]);
  }
}

/** Returns the delay before a store is read again; `failures` is the number of earlier consecutive failures. */
export function retryDelayMs(random: Random, failures: number, timing: SourceTiming = {}): number {
  return backoffMs(failures, configuredBackoff(timing, READ_BACKOFF), random);
}
