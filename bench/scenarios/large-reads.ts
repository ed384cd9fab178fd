import { describeClients, fill, reportRate, runGoLoad } from '../go-load.ts';
import type { Figure } from '../report.ts';
import type { Bench } from '../runner.ts';
import { Server, type ServerKind } from '../servers.ts';

const LOAD = { workload: 'range-all', clients: 10, connections: 10, keys: 1000, valueBytes: 5000 } as const;

const RATE: Figure = {
  name: `reads of 5 MB, ${describeClients(LOAD)}`,
  unit: 'MB/s',
  better: 'higher',
  isMain: true,
};

/** Clients that read all keys again and again. */
export async function largeReads(bench: Bench): Promise<void> {
  const run = async (server: Server, kind: ServerKind): Promise<void> => {
    const result = await runGoLoad({ ...LOAD, ...bench.timing, servers: [server] });
    reportRate(bench.report, RATE, kind, { ...result, units: result.units / 1e6 });
  };
  const start = async (kind: ServerKind): Promise<Server> => {
    const server = await Server.start(kind);
    await fill(server, LOAD.keys, LOAD.valueBytes);
    return server;
  };
  await bench.paired(bench.kinds, start, [{ figure: RATE, run }]);
}
