import { LoadClient } from '../grpc-load.js';
import { PATHS } from '../messages.js';
import { atLeast, type Figure } from '../report.js';
import type { Bench } from '../runner.js';
import { putMessage } from '../scenarios/kv.js';
import type { ServerKind } from '../servers.js';
import { BenchCluster } from './bench-cluster.js';

/** Puts to three members, from clients that are spread over all of them and from clients of the leader only. */
export async function puts(bench: Bench): Promise<void> {
  // After a short warm-up, the heavy loads come first: V8 continues to optimize during them.
  const measurements = (bench.quick ? [1000, 100, 1] : [1, 100, 1000]).flatMap((clients) =>
    [true, false].map((toAll) => {
      const count = `${clients.toLocaleString('en')} client${clients === 1 ? '' : 's'}`;
      const figure: Figure = {
        name: `puts to ${toAll ? 'a cluster of three' : 'its leader'}, ${count}`,
        unit: '1/s',
        better: 'higher',
        ...(toAll ? { target: atLeast(1), isMain: true } : {}),
      };
      const run = async (cluster: BenchCluster, kind: ServerKind): Promise<void> => {
        const endpoints = toAll ? cluster.endpoints : [(await cluster.leader()).endpoint];
        // Ten clients per connection, and at least one connection to each endpoint.
        const connections = Math.max(endpoints.length, Math.ceil(clients / 10));
        const client = await LoadClient.connectAll(endpoints, connections);
        await bench.rate(figure, kind, { client, clients, path: PATHS.put, message: putMessage });
      };
      return { figure, run };
    }),
  );
  const start = async (kind: ServerKind): Promise<BenchCluster> => {
    const cluster = await BenchCluster.start(kind);
    const client = await LoadClient.connectAll(cluster.endpoints, 12);
    await bench.warmUp({ client, clients: 100, path: PATHS.put, message: putMessage });
    return cluster;
  };
  await bench.paired(bench.kinds, start, measurements);
}
