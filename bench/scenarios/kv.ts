import { describeClients, fill, type GoLoad, type Rate } from '../go-load.js';
import { atLeast } from '../report.js';
import type { Bench } from '../runner.js';
import { Server, type ServerKind } from '../servers.js';

const KEYS = 10_000;
const MAX_CONNECTIONS = 100;

/** At most twice etcd's. */
export const MEMORY_TARGET = atLeast(0.5);

/** See docs/decisions/0011. */
const RATE_TARGET = { target: atLeast(0.8) };

function scenario(
  what: string,
  workload: GoLoad['workload'],
  clients: number,
  targets: Pick<Rate, 'target'> = {},
) {
  const load = { workload, clients, connections: Math.min(clients, MAX_CONNECTIONS), keys: KEYS };
  const figure: Rate = {
    name: `${what}, ${describeClients(load)}`,
    unit: '1/s',
    better: 'higher',
    isMain: true,
    memoryTarget: MEMORY_TARGET,
    ...targets,
  };
  return { load, figure };
}

const SCENARIOS = [
  scenario('puts', 'put', 1, RATE_TARGET),
  scenario('puts', 'put', 100, RATE_TARGET),
  scenario('puts', 'put', 1000, RATE_TARGET),
  scenario('linearizable ranges', 'range', 100, RATE_TARGET),
  scenario('serializable ranges', 'serializable-range', 100, RATE_TARGET),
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
