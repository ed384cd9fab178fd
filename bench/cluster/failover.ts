import { LoadClient } from '../grpc-load.ts';
import { PATHS, put } from '../messages.ts';
import { median } from '../report.ts';
import type { Bench } from '../runner.ts';
import type { Server } from '../servers.ts';
import { sleep, withTimeout } from '../timeout.ts';
import { BenchCluster, ELECTION_MS } from './bench-cluster.ts';

const PUT_INTERVAL_MS = 5;
const TIMEOUT_MS = 30_000;

/** Measures how long no write is acknowledged after the leader was killed. */
export async function failover(bench: Bench): Promise<void> {
  const times = bench.quick ? 3 : bench.perLongRound(10, 5);
  await bench.interleaved('cluster: failover', async (kind) => {
    const cluster = await BenchCluster.start(kind);
    try {
      const gaps: number[] = [];
      for (let time = 0; time < times; time++) {
        const leader = await cluster.leader();
        gaps.push((await killAndWrite(cluster, leader)) / ELECTION_MS);
        await leader.run();
      }
      const unit = 'election timeouts';
      const name = `leader killed, next write, median of ${times}`;
      bench.report.add({ name, unit, better: 'lower' }, kind, median(gaps));
      const longest = `leader killed, next write, longest of ${times}`;
      bench.report.add({ name: longest, unit, better: 'lower' }, kind, Math.max(...gaps));
    } finally {
      await cluster.remove();
    }
  });
}

/** Milliseconds from the kill to the first acknowledgement of a put that was sent after it. */
async function killAndWrite(cluster: BenchCluster, leader: Server): Promise<number> {
  const clients = await Promise.all(
    cluster.others(leader).map(({ endpoint }) => LoadClient.connect(endpoint)),
  );
  try {
    const killed = performance.now();
    const exited = leader.stop('SIGKILL');
    let isSending = true;
    const first = new Promise<number>((resolve) => {
      const sendPuts = async (): Promise<void> => {
        for (let sequence = 0; isSending && performance.now() - killed < TIMEOUT_MS; sequence++) {
          // Calls that are rejected, or lost with the old leader, are ignored.
          for (const client of clients) {
            client.start(PATHS.put, put('failover', String(sequence)), (error) => {
              if (error === undefined) resolve(performance.now() - killed);
            });
          }
          await sleep(PUT_INTERVAL_MS);
        }
      };
      void exited.then(sendPuts);
    });
    try {
      return await withTimeout(TIMEOUT_MS, 'a write after the leader was killed', first);
    } finally {
      isSending = false;
    }
  } finally {
    for (const client of clients) client.close();
  }
}
