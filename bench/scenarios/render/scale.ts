import { join } from 'node:path';
import { makeDirectory, removeDirectory } from '../../cleanup.ts';
import { LoadClient } from '../../grpc-load.ts';
import { PATHS, put, putAll } from '../../messages.ts';
import { type Figure, median } from '../../report.ts';
import type { Bench } from '../../runner.ts';
import { Server } from '../../servers.ts';
import { sleep } from '../../timeout.ts';
import { writeConfdir } from './confdir.ts';
import { Destinations } from './daemon.ts';

export const FEW = 100;
/** Leaves room for the new items below the maximum of 10,000. */
const MANY = 9_950;
const CHANGES = 40;
/** etcd's limit is 128 operations in a transaction. */
const KEYS_PER_TXN = 100;
/** A daemon that has used no processor time for this long has finished its work. */
const QUIET_MS = 200;
const TIMEOUT_MS = 200_000;

export const SITES = {
  name: '{{name}}',
  keys: ['/sites/{{name}}'],
  engine: 'tmpl',
  template: 'listen {{getv (printf "%s/port" (getenv "CONFETD_ITEM"))}};\n',
  settings: ['for_each = "/sites/*"', 'reload_cmd = "true"', 'min_reload_interval = "0s"'],
} as const;

interface Cost {
  readonly medianMs: number;
  readonly cpuMs: number;
}

/** Times since the start of the process. */
interface Restart {
  /** Until a key that was changed as early as possible has reached its file. */
  readonly changeMs: number;
  readonly idleMs: number;
  readonly cpuMs: number;
}

interface Costs {
  readonly key: Cost;
  readonly item: Cost;
  readonly restart: Restart;
}

export function figure(name: string, unit: string): Figure {
  return { name, unit, better: 'lower' };
}

/** Compares a `for_each` of 100 files with one of almost 10,000, all with one reload command. */
export async function scale(bench: Bench): Promise<void> {
  if (!bench.kinds.includes('confetd')) return;
  const count = bench.quick ? 2 * FEW : MANY;
  const files = `${count.toLocaleString('en')} files`;
  const add = (what: Figure, value: number): void => bench.report.add(what, 'confetd', value);
  for (let round = 1; round <= bench.longRounds; round++) {
    bench.report.round = round;
    const few = await measure(FEW);
    const many = await measure(count);
    for (const [kind, what] of [
      ['key', 'changed key'],
      ['item', 'new item'],
    ] as const) {
      add(figure(`${what} to file, median: ${FEW} files`, 'ms'), few[kind].medianMs);
      add(
        figure(`${what} to file, median: ${files}, of ${FEW}`, '×'),
        many[kind].medianMs / few[kind].medianMs,
      );
      add(figure(`${what}, processor time: ${FEW} files`, 'ms'), few[kind].cpuMs);
      add(figure(`${what}, processor time: ${files}, of ${FEW}`, '×'), many[kind].cpuMs / few[kind].cpuMs);
    }
    add(figure(`restart, processor time: ${files}`, 's'), many.restart.cpuMs / 1000);
    add(figure(`restart, until a changed key is in its file: ${files}`, 's'), many.restart.changeMs / 1000);
    add(figure(`restart, until the daemon is idle: ${files}`, 's'), many.restart.idleMs / 1000);
  }
}

async function measure(count: number): Promise<Costs> {
  const directory = await makeDirectory('scale');
  await writeConfdir(directory, [SITES]);
  const destinations = new Destinations(join(directory, 'out'));
  const server = await Server.start('confetd', [`--confdir=${directory}`]);
  let client = await LoadClient.connect(server.endpoint);

  /** Returns the milliseconds until the file has the port. */
  const setPort = async (site: string, port: number): Promise<number> => {
    const began = performance.now();
    const [swapped] = await Promise.all([
      destinations.waitFor(site, `listen ${port};`, TIMEOUT_MS),
      client.call(PATHS.put, put(`/sites/${site}/port`, String(port))),
    ]);
    return swapped - began;
  };
  const costOf = async (siteAt: (index: number) => string): Promise<Cost> => {
    const before = await cpuMsOnceIdle(server);
    const times: number[] = [];
    for (let index = 0; index < CHANGES; index++) {
      times.push(await setPort(siteAt(index), 1000 + index));
      // The next change must not wait for this one's reload.
      await sleep(50);
    }
    return { medianMs: median(times), cpuMs: ((await cpuMsOnceIdle(server)) - before) / CHANGES };
  };

  try {
    await putSites(client, count);
    await setPort(`site-${count - 1}`, 81);
    await cpuMsOnceIdle(server);

    // The restart comes first, so that neither daemon is warmed up by writing its files.
    client.close();
    await server.stop();
    const began = performance.now();
    await server.run();
    client = await LoadClient.connect(server.endpoint);
    await setPort(`site-${count - 1}`, 82);
    const changeMs = performance.now() - began;
    const cpuMs = await cpuMsOnceIdle(server);
    const restart = { changeMs, cpuMs, idleMs: performance.now() - began - QUIET_MS };
    const key = await costOf((index) => `site-${index}`);
    return { key, item: await costOf((index) => `new-${index}`), restart };
  } finally {
    client.close();
    destinations.close();
    await server.remove();
    await removeDirectory(directory);
  }
}

export async function putSites(client: LoadClient, count: number): Promise<void> {
  for (let first = 0; first < count; first += KEYS_PER_TXN) {
    const length = Math.min(KEYS_PER_TXN, count - first);
    const pairs = Array.from({ length }, (_, at) => [`/sites/site-${first + at}/port`, '80'] as const);
    await client.call(PATHS.txn, putAll(pairs));
  }
}

export async function cpuMsOnceIdle(server: Server): Promise<number> {
  for (let waitedMs = 0; waitedMs < TIMEOUT_MS; waitedMs += QUIET_MS) {
    const before = server.cpuMs();
    await sleep(QUIET_MS);
    if (server.cpuMs() === before) return before;
  }
  throw new Error(`confetd is still busy after ${TIMEOUT_MS / 1000} s`);
}
