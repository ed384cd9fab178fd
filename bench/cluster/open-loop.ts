import { percentiles } from '../closed-loop.ts';
import type { LoadClient } from '../grpc-load.ts';
import { PATHS, put } from '../messages.ts';
import { sleep } from '../timeout.ts';

const VALUE = Buffer.alloc(256, 'p');
const KEYS = 1_000;
const TICK_MS = 2;
const DRAIN_TIMEOUT_MS = 15_000;

/**
 * An open-loop load: puts at a fixed rate that doesn't saturate the machine, so that latencies before and during an
 * event can be compared. A closed loop would use all remaining capacity and show its own queue.
 */
export class PacedPuts {
  readonly #client: LoadClient;
  readonly #perSecond: number;
  #latencies: number[] = [];
  #inFlight = 0;
  #stopped = false;
  #failure: Error | undefined;
  readonly #running: Promise<void>;

  constructor(client: LoadClient, perSecond: number) {
    this.#client = client;
    this.#perSecond = perSecond;
    this.#running = this.#run();
  }

  /** The 99th percentile in milliseconds of the puts completed since the last call of this method. */
  p99(): number {
    if (this.#failure !== undefined) throw this.#failure;
    const { p99Ms } = percentiles(this.#latencies);
    this.#latencies = [];
    return p99Ms;
  }

  /** Waits for the calls in progress. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
    const deadline = performance.now() + DRAIN_TIMEOUT_MS;
    while (this.#inFlight > 0 && performance.now() < deadline) await sleep(TICK_MS);
  }

  async #run(): Promise<void> {
    const began = performance.now();
    for (let sequence = 0; !this.#stopped && this.#failure === undefined;) {
      const due = ((performance.now() - began) / 1000) * this.#perSecond;
      // After a stall of this process, don't make up for all missed calls at once.
      for (let burst = 0; sequence < due; sequence++) if (burst++ < 20) this.#put(sequence);
      await sleep(TICK_MS);
    }
  }

  #put(sequence: number): void {
    const sent = performance.now();
    this.#inFlight++;
    this.#client.start(PATHS.put, put(`paced/${sequence % KEYS}`, VALUE), (error) => {
      this.#inFlight--;
      if (error === undefined) this.#latencies.push(performance.now() - sent);
      else if (!this.#stopped) this.#failure ??= error;
    });
  }
}
