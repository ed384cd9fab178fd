import { LoadClient } from '../grpc-load.ts';
import type { Bench } from '../runner.ts';
import type { Server, ServerKind } from '../servers.ts';
import { sleep, withTimeout } from '../timeout.ts';
import { BenchCluster, fetchStatus } from './bench-cluster.ts';
import { PacedPuts } from './open-loop.ts';

const VALUE = Buffer.alloc(256, 'c');
const PUTS_PER_SECOND = 500;
const LOAD_TIMEOUT_MS = 300_000;
const CATCH_UP_TIMEOUT_MS = 300_000;

interface Size {
  readonly keys: number;
  /** Small enough that the transactions overflow the log: etcd keeps 5,000 entries, and up to `snapshotCount` more. */
  readonly keysPerTransaction: number;
  readonly snapshotCount: number;
}

const FULL: Size = { keys: 1_000_000, keysPerTransaction: 100, snapshotCount: 5_000 };
const QUICK: Size = { keys: 80_000, keysPerTransaction: 10, snapshotCount: 1_000 };

function* pairs(keys: number): Generator<readonly [string, Buffer]> {
  for (let index = 0; index < keys; index++) yield [String(index).padStart(8, '0'), VALUE];
}

/** Measures how a follower that needs the whole state affects the leader's clients. */
export async function catchUp(bench: Bench): Promise<void> {
  await bench.interleaved('cluster: catch up', (kind) => run(bench, kind));
}

async function run(bench: Bench, kind: ServerKind): Promise<void> {
  const size = bench.quick ? QUICK : FULL;
  const named = (what: string) => `${size.keys.toLocaleString('en')} keys behind: ${what}`;
  const cluster = await BenchCluster.start(kind, [`--snapshot-count=${size.snapshotCount}`]);
  try {
    const leader = await cluster.leader();
    const [follower] = cluster.others(leader) as [Server, Server];
    await follower.stop('SIGKILL');
    await load(leader, size);
    await sleep(bench.quick ? 1_000 : 5_000);
    const client = await LoadClient.connect(leader.endpoint, 4);
    try {
      const puts = new PacedPuts(client, PUTS_PER_SECOND);
      await sleep(1_000);
      puts.p99();
      await sleep(bench.quick ? 3_000 : 10_000);
      const before = puts.p99();
      const began = performance.now();
      await rejoin(leader, follower);
      const seconds = (performance.now() - began) / 1000;
      const during = puts.p99();
      await puts.stop();
      const { report } = bench;
      report.add({ name: named('caught up after'), unit: 's', better: 'lower' }, kind, seconds);
      report.add({ name: named('put p99 before'), unit: 'ms', better: 'lower' }, kind, before);
      report.add({ name: named('put p99 meanwhile'), unit: 'ms', better: 'lower' }, kind, during);
      report.add(
        { name: named('put p99 meanwhile, of before'), unit: '×', better: 'lower' },
        kind,
        during / before,
      );
    } finally {
      client.close();
    }
  } finally {
    await cluster.remove();
  }
}

async function load(leader: Server, { keys, keysPerTransaction }: Size): Promise<void> {
  const client = await LoadClient.connect(leader.endpoint, 4);
  try {
    await withTimeout(LOAD_TIMEOUT_MS, `${keys} keys`, client.loadAll(pairs(keys), keysPerTransaction));
  } finally {
    client.close();
  }
}

/** Starts the follower. Resolves once it has applied everything that the leader had at that time. */
async function rejoin(leader: Server, follower: Server): Promise<void> {
  const { raftIndex: goal } = await fetchStatus(leader);
  const started = follower.run(CATCH_UP_TIMEOUT_MS);
  const caughtUp = async (): Promise<void> => {
    for (
      const deadline = performance.now() + CATCH_UP_TIMEOUT_MS;
      performance.now() < deadline;
      await sleep(50)
    ) {
      const state = await fetchStatus(follower).catch(() => undefined);
      if ((state?.raftAppliedIndex ?? 0) >= goal) return;
    }
    throw new Error(
      `the follower isn't at index ${goal} after ${CATCH_UP_TIMEOUT_MS} ms:\n${follower.output.slice(-4_000)}`,
    );
  };
  await Promise.all([started, caughtUp()]);
}
