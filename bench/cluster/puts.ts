import { describeClients } from '../go-load.ts';
import type { Figure } from '../report.ts';
import type { Bench } from '../runner.ts';
import type { ServerKind } from '../servers.ts';
import { BenchCluster } from './bench-cluster.ts';

/** Puts to three members, from clients that are spread over all of them and from clients of the leader only. */
export async function puts(bench: Bench): Promise<void> {
  // After a short warm-up, the heavy loads come first: V8 continues to optimize during them.
  const measurements = (bench.quick ? [1000, 100, 1] : [1, 100, 1000]).flatMap((clients) =>
    [true, false].map((toAll) => {
      // A single client uses the members in turn.
      const connections = clients > 1 ? 100 : toAll ? 3 : 1;
      const load = { workload: 'put', clients, connections } as const;
      const figure: Figure = {
        name: `puts to ${toAll ? 'a cluster of three' : 'its leader'}, ${describeClients(load)}`,
        unit: '1/s',
        better: 'higher',
        ...(toAll ? { isMain: true } : {}),
      };
      const run = async (cluster: BenchCluster, kind: ServerKind): Promise<void> => {
        const endpoints = toAll ? cluster.endpoints : [(await cluster.leader()).endpoint];
        await bench.goRate(figure, kind, { ...load, servers: cluster.members, endpoints });
      };
      return { figure, run };
    }),
  );
  const start = async (kind: ServerKind): Promise<BenchCluster> => {
    const cluster = await BenchCluster.start(kind);
    await bench.warmUpWithPuts(cluster.members);
    return cluster;
  };
  await bench.paired(bench.kinds, start, measurements);
}
