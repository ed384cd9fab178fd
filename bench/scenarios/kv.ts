import { LoadClient } from '../grpc-load.js';
import { compareAndPut, PATHS, put, range } from '../messages.js';
import { atLeast, type Figure } from '../report.js';
import type { Bench } from '../runner.js';
import { Server, type ServerKind } from '../servers.js';

export const VALUE = Buffer.alloc(256, 'v');
const KEYS = 10_000;

export function key(sequence: number): string {
  return String(sequence % KEYS).padStart(8, '0');
}

/** A put of one of these keys. */
export function putMessage(sequence: number): Uint8Array {
  return put(key(sequence), VALUE);
}

interface Scenario {
  readonly figure: Figure;
  readonly path: string;
  readonly clients: number;
  readonly message: (sequence: number) => Uint8Array;
  readonly responseBytes?: number;
}

function perSecond(name: string, ratio: number): Figure {
  return { name, unit: '1/s', better: 'higher', target: atLeast(ratio), isMain: true };
}

const SCENARIOS: readonly Scenario[] = [
  ...(
    [
      [1, 1.3],
      [100, 1.5],
      [1000, 1.6],
    ] as const
  ).map(([clients, ratio]) => ({
    figure: perSecond(`puts, ${clients.toLocaleString('en')} client${clients === 1 ? '' : 's'}`, ratio),
    path: PATHS.put,
    clients,
    message: putMessage,
  })),
  ...[false, true].map((serializable) => ({
    figure: perSecond(`${serializable ? 'serializable' : 'linearizable'} ranges, 100 clients`, 2.5),
    path: PATHS.range,
    clients: 100,
    message: (sequence: number) => range(key(sequence), serializable),
    responseBytes: VALUE.length,
  })),
  {
    figure: perSecond('txns, 100 clients', 1.8),
    path: PATHS.txn,
    clients: 100,
    message: (sequence) => compareAndPut(key(sequence), VALUE),
    responseBytes: VALUE.length,
  },
];

/** Puts, ranges and transactions, for the same time on each server. */
export async function kv(bench: Bench): Promise<void> {
  const measurements = SCENARIOS.map((scenario) => ({
    figure: scenario.figure,
    run: async ({ endpoint }: Server, kind: ServerKind) => {
      const client = await LoadClient.connect(endpoint, Math.ceil(scenario.clients / 10));
      await bench.rate(scenario.figure, kind, { ...scenario, client });
    },
  }));
  const start = async (kind: ServerKind): Promise<Server> => {
    const server = await Server.start(kind);
    const client = await LoadClient.connect(server.endpoint, 10);
    await client.loadAll(Array.from({ length: KEYS }, (_, index) => [key(index), VALUE] as const));
    await bench.warmUp({ client, clients: 100, path: PATHS.put, message: putMessage });
    return server;
  };
  await bench.paired(bench.kinds, start, measurements);
}
