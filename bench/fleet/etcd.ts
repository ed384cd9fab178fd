import { Client } from '../../src/client/client.ts';
import type { ClientOptions } from '../../src/client/pool.ts';
import { NodeClock } from '../../src/lib/node/clock.ts';
import { NodeRandom } from '../../src/lib/node/index.ts';
import { Server } from '../servers.ts';
import { sleep } from '../timeout.ts';

/** Longer than a host delays a report of a finished change. */
const QUIET_MS = 3_000;
const POLL_MS = 100;
/** The limit for every step. Hundreds of hosts share an event loop, so any answer may be many seconds late. */
export const TIMEOUT_MS = 15 * 60_000;

/** What etcd has counted since its start. */
export interface Traffic {
  /** The gRPC messages that it has received. */
  readonly requests: number;
  /** The changes of keys that it has sent to watchers. */
  readonly events: number;
}

export function clientOptions(endpoint: string): ClientOptions {
  return {
    endpoints: [endpoint],
    clock: new NodeClock(),
    random: new NodeRandom(),
    dialTimeoutMs: TIMEOUT_MS,
    requestTimeoutMs: TIMEOUT_MS,
    pingTimeoutMs: TIMEOUT_MS,
  };
}

/** Polls a condition. */
export async function until(what: string, isMet: () => boolean | Promise<boolean>): Promise<void> {
  for (const deadline = performance.now() + TIMEOUT_MS; !(await isMet()); await sleep(POLL_MS))
    if (performance.now() > deadline) throw new Error(`${what}: not within ${TIMEOUT_MS / 1_000} s`);
}

/** A new etcd, and its counters. They are read over HTTP, which they don't count. */
export class MeasuredEtcd {
  readonly server: Server;
  readonly client: Client;

  private constructor(server: Server) {
    this.server = server;
    this.client = new Client(clientOptions(server.endpoint));
  }

  static async start(): Promise<MeasuredEtcd> {
    return new MeasuredEtcd(await Server.start('etcd'));
  }

  /** Returns the revision. */
  async put(key: string, value: string): Promise<number> {
    const { header } = await this.client.put({ key: Buffer.from(key), value: Buffer.from(value) });
    return header?.revision ?? 0;
  }

  async count(prefix: string): Promise<number> {
    const range = { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix}~`), countOnly: true };
    return (await this.client.range(range)).count;
  }

  async traffic(): Promise<Traffic> {
    const [requests = 0, events = 0] = await this.#metrics(
      'grpc_server_msg_received_total',
      'etcd_debugging_mvcc_events_total',
    );
    return { requests, events };
  }

  /** The pages of its database that are in use, in bytes. */
  async size(): Promise<number> {
    return (await this.#metrics('etcd_mvcc_db_total_size_in_use_in_bytes'))[0] ?? 0;
  }

  /** Resolves when nobody has written for a while. The time that `hostsRespond` takes doesn't count: hosts are busy then. */
  async quiet(hostsRespond?: () => Promise<unknown>): Promise<void> {
    let last = { revision: -1, atMs: 0 };
    await until('the end of all writes', async () => {
      const askedAtMs = performance.now();
      await hostsRespond?.();
      last.atMs += performance.now() - askedAtMs;
      const [revision = 0] = await this.#metrics('etcd_debugging_mvcc_current_revision');
      if (revision !== last.revision) last = { revision, atMs: performance.now() };
      return performance.now() - last.atMs > QUIET_MS;
    });
  }

  async remove(): Promise<void> {
    this.client.close();
    await this.server.remove();
  }

  /** The sum of each metric over its labels. */
  async #metrics(...names: readonly string[]): Promise<readonly number[]> {
    const text = await (await fetch(`http://${this.server.endpoint}/metrics`)).text();
    return names.map((name) => {
      const samples = [...text.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'gm'))];
      if (samples.length === 0) throw new Error(`this etcd has no metric ${name}`);
      return samples.reduce((sum, [, value]) => sum + Number(value), 0);
    });
  }
}
