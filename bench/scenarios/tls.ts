import { join } from 'node:path';
import { addHosts } from '../../src/cli/confetctl/commands/certificates/directory.ts';
import { claimPort } from '../../test/support/ports.ts';
import { makeDirectory, removeDirectory } from '../cleanup.ts';
import { describeClients } from '../go-load.ts';
import type { Figure } from '../report.ts';
import type { Bench } from '../runner.ts';
import { Server, type ServerKind } from '../servers.ts';

/** Puts with and without TLS to the same server: what TLS costs confetd and etcd. */
export async function tls(bench: Bench): Promise<void> {
  const directory = await makeDirectory('certs');
  const securePorts = { confetd: await claimPort(), etcd: await claimPort() };
  const endpointsOf = (server: Server) => ({
    plain: server.endpoint,
    TLS: `https://127.0.0.1:${securePorts[server.kind]}`,
  });
  const start = async (kind: ServerKind): Promise<Server> => {
    const server: Server = await Server.prepare(kind, () => [
      `--listen-client-urls=http://${server.endpoint},https://127.0.0.1:${securePorts[kind]}`,
      `--cert-file=${join(directory, 'bench/server.crt')}`,
      `--key-file=${join(directory, 'bench/server.key')}`,
      ...(kind === 'confetd' ? ['--no-render'] : []),
    ]);
    await server.run();
    // Otherwise the transport that is measured first would run the colder code.
    for (const endpoint of Object.values(endpointsOf(server)))
      await bench.warmUpWithPuts([server], [endpoint]);
    return server;
  };
  const measurements = [1, 100].flatMap((clients) =>
    (['plain', 'TLS'] as const).map((transport) => {
      const load = { workload: 'put', clients, connections: clients } as const;
      const name = `puts, ${describeClients(load)}, ${transport}`;
      const figure: Figure = { name, unit: '1/s', better: 'higher' };
      const run = async (server: Server, kind: ServerKind): Promise<void> => {
        const endpoint = endpointsOf(server)[transport];
        await bench.goRate(figure, kind, { ...load, servers: [server], endpoints: [endpoint] });
      };
      return { figure, run };
    }),
  );
  try {
    await addHosts(directory, [{ name: 'bench', addresses: ['127.0.0.1'] }], Date.now());
    await bench.paired(bench.kinds, start, measurements);
  } finally {
    await removeDirectory(directory);
  }
}
