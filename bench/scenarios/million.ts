import * as rpc from '../../src/proto/generated/etcd_rpc.ts';
import { closedLoop } from '../closed-loop.ts';
import { fill, reportRate } from '../go-load.ts';
import { LoadClient } from '../grpc-load.ts';
import { countAll, PATHS, put } from '../messages.ts';
import { type Figure, median } from '../report.ts';
import type { Bench } from '../runner.ts';
import { Server } from '../servers.ts';
import { sleep, withTimeout } from '../timeout.ts';

const VALUE = Buffer.alloc(256, 'm');
const COUNT_TIMEOUT_MS = 60_000;
const MiB = 2 ** 20;
const STARTS = 3;
/**
 * After a restart, a single member of etcd 3.6 waits for a random part of its election timeout, by default up to a
 * second. With few keys, that is most of its start, and the ratio would be random too.
 */
const SHORT_ELECTION_FLAGS = ['--heartbeat-interval=2', '--election-timeout=10'];

function key(sequence: number): string {
  return String(sequence).padStart(8, '0');
}

/**
 * Memory use and start times with a million keys. This takes minutes, so it has its own number of rounds, by default
 * one.
 */
export async function million(bench: Bench): Promise<void> {
  const keys = bench.quick ? 20_000 : 1_000_000;
  const named = (what: string) => `${keys.toLocaleString('en')} keys: ${what}`;
  const memory = (what: string): Figure => ({
    name: named(what),
    unit: 'MiB',
    better: 'lower',
  });
  const start = (what: string): Figure => ({
    name: named(what),
    unit: 'ms',
    better: 'lower',
  });
  const figures: Figures = {
    loading: {
      name: named('loaded, 100 a txn, on 4 connections'),
      unit: '1/s',
      better: 'higher',
    },
    memoryAfterLoad: { ...memory('anonymous memory after the load'), isMain: true },
    memoryAfterStart: memory('anonymous memory after a start'),
    afterStop: { ...start('start after a clean stop'), isMain: true },
    afterCrash: start('start after kill -9 among writes'),
  };
  if (Object.values(figures).some(bench.wants))
    await bench.interleaved('million', (kind) => run(bench, kind, keys, figures));
}

type Figures = Readonly<
  Record<'loading' | 'memoryAfterLoad' | 'memoryAfterStart' | 'afterStop' | 'afterCrash', Figure>
>;

async function run(bench: Bench, kind: Server['kind'], keys: number, figures: Figures): Promise<void> {
  const { report } = bench;
  const server = await Server.start(kind, bench.quick && kind === 'etcd' ? SHORT_ELECTION_FLAGS : undefined);
  try {
    reportRate(report, figures.loading, kind, await fill(server, keys));
    await expectKeys(server, keys);
    if (!Object.values(figures).some((figure) => figure !== figures.loading && bench.wants(figure))) return;
    // Wait until flushes and garbage collection have finished, to measure only what the keys need.
    await sleep(bench.quick ? 500 : 5000);
    report.add(figures.memoryAfterLoad, kind, server.anonymousBytes() / MiB);

    const starts: number[] = [];
    while (starts.length < STARTS) {
      await server.stop('SIGTERM');
      starts.push(await server.run());
    }
    report.add(figures.afterStop, kind, median(starts));
    await expectKeys(server, keys);
    if (!bench.wants(figures.afterCrash)) return;
    await sleep(bench.quick ? 500 : 5000);
    report.add(figures.memoryAfterStart, kind, server.anonymousBytes() / MiB);

    await killDuringWrites(server, keys, bench.quick ? 500 : 8000);
    await server.stop('SIGKILL');
    report.add(figures.afterCrash, kind, await server.run());
    await expectKeys(server, keys);
  } finally {
    await server.remove();
  }
}

/** Puts to the same keys until the server is killed in the middle of them. */
async function killDuringWrites(server: Server, keys: number, ms: number): Promise<void> {
  const client = await LoadClient.connect(server.endpoint, 10);
  const message = (sequence: number) => put(key((sequence * 7919) % keys), VALUE);
  const load = { client, clients: 100, path: PATHS.put, message };
  try {
    await closedLoop({ ...load, warmUpMs: 0, measureMs: ms });
    // Not awaited: the kill interrupts these calls, so they are expected to fail.
    closedLoop({ ...load, warmUpMs: 0, measureMs: 60_000 }).catch(() => undefined);
    await sleep(200);
    await server.stop('SIGKILL');
  } finally {
    client.close();
  }
}

async function expectKeys(server: Server, keys: number): Promise<void> {
  const client = await LoadClient.connect(server.endpoint);
  try {
    const response = await withTimeout(
      COUNT_TIMEOUT_MS,
      'counting all keys',
      client.call(PATHS.range, countAll()),
    );
    const { count } = rpc.RangeResponse.decode(response);
    if (count !== keys) throw new Error(`${server.kind} has ${count} keys, not ${keys}`);
  } finally {
    client.close();
  }
}
