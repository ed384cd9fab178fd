import { type Clock, sleep, unlessAborted, withDeadline } from '../lib/io/index.ts';

const PROBE_INTERVAL_MS = 15_000;
export const PROBE_TIMEOUT_MS = 8_000;

export interface MonitoredStream {
  /** Resolves at the stream's next sign of life or its end, with the store's revision if the response has it. */
  probe(): Promise<number | undefined>;
  /** Called if this stream, or another one of the connection, hasn't answered. */
  onSilence(): void;
}

/**
 * Checks that the watch streams of one connection still reach the store. Pings don't show that, because a balancer
 * answers them itself, and may forward each stream on a connection of its own.
 *
 * The streams take turns to ask for the store's revision. The others are probed only if the revision has moved, since
 * they can't have missed anything otherwise. So an idle store gets one message per interval for any number of watches.
 */
export class WatchMonitor {
  readonly #clock: Clock;
  readonly #streams = new Set<MonitoredStream>();
  #running: AbortController | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(stream: MonitoredStream): void {
    this.#streams.add(stream);
    if (this.#running !== undefined) return;
    this.#running = new AbortController();
    void this.#run(this.#running.signal);
  }

  remove(stream: MonitoredStream): void {
    this.#streams.delete(stream);
    if (this.#streams.size > 0) return;
    this.#running?.abort();
    this.#running = undefined;
  }

  async #run(signal: AbortSignal): Promise<void> {
    let confirmed: number | undefined;
    const probe = async (turn: number): Promise<true> => {
      const first = [...this.#streams][turn % this.#streams.size];
      const revision = await first?.probe();
      if (revision === undefined || revision !== confirmed)
        await Promise.all(
          [...this.#streams].filter((other) => other !== first).map((other) => other.probe()),
        );
      confirmed = revision;
      return true;
    };
    for (let turn = 0; ; turn++) {
      await sleep(this.#clock, PROBE_INTERVAL_MS, signal);
      if (signal.aborted) return;
      const isAlive = await withDeadline(this.#clock, PROBE_TIMEOUT_MS, signal, (deadline) =>
        unlessAborted(probe(turn), deadline),
      );
      if (isAlive !== true && !signal.aborted) for (const stream of this.#streams) stream.onSilence();
    }
  }
}
