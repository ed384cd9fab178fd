import { percentiles } from '../closed-loop.js';
import { LoadClient } from '../grpc-load.js';
import { PATHS, put, watchKey } from '../messages.js';
import { atLeast, type Figure } from '../report.js';
import type { Bench } from '../runner.js';
import { Server, type ServerKind } from '../servers.js';
import { sleep, withTimeout } from '../timeout.js';

const WATCHERS = 500;
const CONNECTIONS = 50;
const TIMEOUT_MS = 20_000;

const NAME = `one put seen by ${WATCHERS} watchers`;
const MEDIAN: Figure = {
  name: `${NAME}: median`,
  unit: 'ms',
  better: 'lower',
  target: atLeast(1.5),
  isMain: true,
};
const P99: Figure = { name: `${NAME}: p99`, unit: 'ms', better: 'lower' };

/** One put, seen by 500 watchers with a stream each: from the call of the put to the last watcher's event. */
export async function watch(bench: Bench): Promise<void> {
  const run = async (group: WatcherGroup, kind: ServerKind): Promise<void> => {
    const times: number[] = [];
    for (let count = bench.quick ? 20 : 100; count > 0; count--) {
      times.push(await withTimeout(TIMEOUT_MS, 'an event for every watcher', group.timePut()));
      await sleep(2);
    }
    const result = percentiles(times.slice(Math.floor(times.length / 10)));
    bench.report.add(MEDIAN, kind, result.p50Ms);
    bench.report.add(P99, kind, result.p99Ms);
  };
  await bench.paired(bench.kinds, WatcherGroup.start, [{ figure: MEDIAN, run }]);
}

/** A server with many watchers of one key. */
class WatcherGroup {
  readonly #server: Server;
  readonly #writer: LoadClient;
  readonly #readers: LoadClient;
  #puts = 0;
  /**
   * What a response must contain to count. Undefined accepts any, because the first response only confirms the watch.
   */
  #expected: Buffer | undefined;
  #missing = WATCHERS;
  #done: () => void = () => {};
  #fail: (error: Error) => void = () => {};

  private constructor(server: Server, writer: LoadClient, readers: LoadClient) {
    this.#server = server;
    this.#writer = writer;
    this.#readers = readers;
  }

  static async start(this: void, kind: ServerKind): Promise<WatcherGroup> {
    const server = await Server.start(kind);
    const { endpoint } = server;
    const group = new WatcherGroup(
      server,
      await LoadClient.connect(endpoint),
      await LoadClient.connect(endpoint, CONNECTIONS),
    );
    await withTimeout(TIMEOUT_MS, `${WATCHERS} watchers`, group.#createWatches());
    return group;
  }

  /** Resolves once all watches have been created. */
  #createWatches(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#done = resolve;
      this.#fail = reject;
      for (let index = 0; index < WATCHERS; index++) {
        this.#readers.stream(PATHS.watch, watchKey('watched'), {
          message: (bytes) => this.#onMessage(bytes),
          end: (error) => this.#fail(error ?? new Error('a watch ended')),
        });
      }
    });
  }

  /** Milliseconds from the call of a put to the last event. */
  async timePut(): Promise<number> {
    const value = `put-${String(this.#puts++).padStart(8, '0')}`;
    this.#expected = Buffer.from(value);
    this.#missing = WATCHERS;
    const seen = new Promise<void>((resolve, reject) => {
      this.#done = resolve;
      this.#fail = reject;
    });
    const began = performance.now();
    const response = this.#writer.call(PATHS.put, put('watched', value));
    await seen;
    const took = performance.now() - began;
    await response;
    return took;
  }

  async remove(): Promise<void> {
    this.#readers.close();
    this.#writer.close();
    await this.#server.remove();
  }

  #onMessage(bytes: Buffer): void {
    if (this.#expected !== undefined && !bytes.includes(this.#expected)) return;
    if (--this.#missing === 0) this.#done();
  }
}
