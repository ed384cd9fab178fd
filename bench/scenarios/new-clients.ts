import { rejects, strictEqual } from 'node:assert';
import { RangeResponse } from '../../src/proto/generated/etcd_rpc.ts';
import { fill, type GoLoad, runGoLoad } from '../go-load.ts';
import { LoadClient } from '../grpc-load.ts';
import { PATHS, put, range } from '../messages.ts';
import type { Figure } from '../report.ts';
import type { Bench } from '../runner.ts';
import { Server, type ServerKind } from '../servers.ts';

const NEW_CLIENTS = 100;
const KEYS = 10_000;
/** More than the 1.5 MiB that both servers allow for a request. */
const OVERSIZED_BYTES = 1_800_000;

/** What keeps the member busy. */
const LOADS: Readonly<Record<string, Omit<GoLoad, 'servers' | 'length'>>> = {
  '1,000 clients read': { workload: 'serializable-range', clients: 1000, connections: 10 },
  '1,000 clients put': { workload: 'put', clients: 1000, connections: 10 },
  '200 clients read over HTTP/1.1': { workload: 'json-range', clients: 200, connections: 1 },
  '500 watchers get events': { workload: 'watch-events', clients: 10, watchers: 500, connections: 100 },
};

const RESTART: Figure = { name: 'start after a refused put and kill -9', unit: 'ms', better: 'lower' };

/** Many clients connect to a busy member at once, as they do when another member has failed. */
export async function newClients(bench: Bench): Promise<void> {
  const measurements = Object.entries(LOADS).map(([what, load]) => {
    const figure: Figure = { name: `${NEW_CLIENTS} new clients while ${what}`, unit: 'ms', better: 'lower' };
    const run = async (server: Server, kind: ServerKind): Promise<void> => {
      const length = { newClients: NEW_CLIENTS };
      const { seconds } = await runGoLoad({ ...load, servers: [server], keys: KEYS, warmUpMs: 700, length });
      bench.report.add(figure, kind, seconds * 1000);
    };
    return { figure, run };
  });
  const start = async (kind: ServerKind): Promise<Server> => {
    const server = await Server.start(kind);
    await fill(server, KEYS);
    return server;
  };
  await bench.paired(bench.kinds, start, [
    ...measurements,
    {
      figure: RESTART,
      maxRounds: 1,
      run: async (server, kind) => bench.report.add(RESTART, kind, await badChange(server)),
    },
  ]);
}

/** Throws unless a key keeps its value after a refused put, and after a crash. Returns the milliseconds of the restart. */
async function badChange(server: Server): Promise<number> {
  const call = async (path: string, message: Uint8Array): Promise<Buffer> => {
    const client = await LoadClient.connect(server.endpoint);
    return client.call(path, message).finally(() => client.close());
  };
  const stored = async () =>
    RangeResponse.decode(await call(PATHS.range, range('key'))).kvs[0]?.value.toString();
  await call(PATHS.put, put('key', 'good'));
  await rejects(call(PATHS.put, put('key', Buffer.alloc(OVERSIZED_BYTES))));
  strictEqual(await stored(), 'good');
  await server.stop('SIGKILL');
  const restartMs = await server.run();
  strictEqual(await stored(), 'good');
  return restartMs;
}
