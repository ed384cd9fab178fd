import { describeClients, fill, type GoLoad } from '../go-load.ts';
import type { Figure } from '../report.ts';
import type { Bench } from '../runner.ts';
import { Server, type ServerKind } from '../servers.ts';

const KEYS = 10_000;
const MAX_CONNECTIONS = 100;

function scenario(what: string, workload: GoLoad['workload'], clients: number) {
  const load = { workload, clients, connections: Math.min(clients, MAX_CONNECTIONS), keys: KEYS };
  const figure: Figure = {
    name: `${what}, ${describeClients(load)}`,
    unit: '1/s',
    better: 'higher',
    isMain: true,
  };
  return { load, figure };
}

const SCENARIOS = [
  scenario('puts', 'put', 1),
  scenario('puts', 'put', 100),
  scenario('puts', 'put', 1000),
  scenario('linearizable ranges', 'range', 100),
  scenario('serializable ranges', 'serializable-range', 100),
  scenario('txns', 'txn', 100),
];

/** Puts, ranges and transactions, for the same time on each server. */
export async function kv(bench: Bench): Promise<void> {
  const measurements = SCENARIOS.map(({ load, figure }) => ({
    figure,
    run: (server: Server, kind: ServerKind) => bench.goRate(figure, kind, { ...load, servers: [server] }),
  }));
  const start = async (kind: ServerKind): Promise<Server> => {
    const server = await Server.start(kind);
    await fill(server, KEYS);
    await bench.warmUpWithPuts([server]);
    return server;
  };
  await bench.paired(bench.kinds, start, measurements);
}
