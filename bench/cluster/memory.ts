import { closedLoop } from '../closed-loop.ts';
import { LoadClient } from '../grpc-load.ts';
import { PATHS, put } from '../messages.ts';
import type { Bench } from '../runner.ts';
import type { Server, ServerKind } from '../servers.ts';
import { sleep } from '../timeout.ts';
import { BenchCluster, logBytes } from './bench-cluster.ts';

const MiB = 2 ** 20;
const VALUE = Buffer.alloc(1024, 'w');
const KEYS = 10_000;
/** Entries that the log keeps, as configured: about 5 MiB of these values. */
const SNAPSHOT_COUNT = 5_000;

/**
 * Measures the memory that a stopped follower costs the leader: the follower needs the log's entries, but they should
 * not be kept in memory.
 */
export async function memory(bench: Bench): Promise<void> {
  await bench.interleaved('cluster: memory', (kind) => run(bench, kind));
}

async function run(bench: Bench, kind: ServerKind): Promise<void> {
  const writes = bench.quick ? 10_000 : 100_000;
  const { report } = bench;
  const cluster = await BenchCluster.start(kind, [`--snapshot-count=${SNAPSHOT_COUNT}`]);
  try {
    const leader = await cluster.leader();
    const [follower] = cluster.others(leader) as [Server, Server];
    const name = `leader, follower down for ${writes.toLocaleString('en')} writes`;
    const measureMemory = async (): Promise<number> => {
      // Wait until flushes, log compaction and garbage collection have finished.
      await sleep(bench.quick ? 1_000 : 5_000);
      return leader.anonymousBytes() / MiB;
    };
    // Make the same number of writes first, so that the difference doesn't include what any load needs.
    await write(leader, writes);
    const before = await measureMemory();
    const logBefore = (await logBytes(leader)) / MiB;
    await follower.stop('SIGKILL');
    await write(leader, writes);
    const after = await measureMemory();
    const figure = (what: string) => ({ name: `${name}: ${what}`, unit: 'MiB', better: 'lower' }) as const;
    report.add(figure('anonymous memory before'), kind, before);
    report.add(figure('anonymous memory after'), kind, after);
    report.add(figure('anonymous memory grown by'), kind, Math.max(0, after - before));
    report.add(figure('log on disk before'), kind, logBefore);
    report.add(figure('log on disk after'), kind, (await logBytes(leader)) / MiB);
  } finally {
    await cluster.remove();
  }
}

/** Makes `count` puts with 100 clients, however long that takes. */
async function write(leader: Server, count: number): Promise<void> {
  const client = await LoadClient.connect(leader.endpoint, 10);
  try {
    let done = 0;
    while (done < count) {
      const { calls } = await closedLoop({
        client,
        clients: 100,
        path: PATHS.put,
        message: (sequence) => put(String(sequence % KEYS).padStart(8, '0'), VALUE),
        warmUpMs: 0,
        measureMs: 500,
      });
      done += calls;
    }
  } finally {
    client.close();
  }
}
