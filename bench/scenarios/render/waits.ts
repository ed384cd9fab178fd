import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PutResponse } from '../../../src/proto/generated/etcd_rpc.ts';
import { RenderWaitRequest, RenderWaitResponse } from '../../../src/proto/generated/render.ts';
import { makeDirectory, removeDirectory } from '../../cleanup.ts';
import { LoadClient } from '../../grpc-load.ts';
import { PATHS, put } from '../../messages.ts';
import type { Bench } from '../../runner.ts';
import { Server } from '../../servers.ts';
import { type Sample, writeConfdir } from './confdir.ts';
import { Destinations } from './daemon.ts';
import { cpuMsOnceIdle, FEW, figure, putSites, SITES } from './scale.ts';

const MANY = 5_000;
/** The kernel counts processor time in steps of 10 ms, so a figure needs many changes. */
const CHANGES = 200;
const WARM_UP_CHANGES = 50;
const TIMEOUT_MS = 200_000;

const KINDS = [
  ['wait', 'put --wait'],
  ['hook', 'hook with after_files'],
] as const;

type Costs = Record<(typeof KINDS)[number][0], number>;

/** Compares the cost of waiting for one file beside 100 unrelated files with that beside 5,000. */
export async function waits(bench: Bench): Promise<void> {
  const count = bench.quick ? 2 * FEW : MANY;
  const rows = KINDS.map(([kind, what]) => ({
    kind,
    time: figure(`${what}, processor time: ${FEW} files`, 'ms'),
    ratio: figure(`${what}, processor time: ${count.toLocaleString('en')} files, of ${FEW}`, '×'),
  }));
  if (!bench.kinds.includes('confetd') || !rows.some(({ ratio }) => bench.wants(ratio))) return;
  const changes = bench.quick ? CHANGES / 10 : CHANGES;
  for (let round = 1; round <= bench.longRounds; round++) {
    bench.report.round = round;
    const few = await measure(FEW, changes);
    const many = await measure(count, changes);
    for (const { kind, time, ratio } of rows) {
      bench.report.add(time, 'confetd', few[kind]);
      bench.report.add(ratio, 'confetd', many[kind] / few[kind]);
    }
  }
}

function readerOf(name: string): Sample {
  return { name, keys: [`/${name}`], engine: 'tmpl', template: `{{getv "/${name}" ""}}\n` };
}

/** Returns the daemon's milliseconds of processor time for one change. */
async function measure(count: number, changes: number): Promise<Costs> {
  const directory = await makeDirectory('waits');
  const out = join(directory, 'out');
  await writeConfdir(directory, [SITES, readerOf('awaited'), readerOf('hooked')]);
  await writeFile(
    join(directory, 'conf.d/hook.toml'),
    `[[hook]]\nkeys = ["/hooked"]\nafter_files = true\ncommand = 'echo "$CONFETD_VALUE" >${out}/ran'\n`,
  );
  const destinations = new Destinations(out);
  const server = await Server.start('confetd', [`--confdir=${directory}`]);
  let client = await LoadClient.connect(server.endpoint);

  /** Makes the same two requests as confetctl. */
  const putAndWait = async (value: string): Promise<void> => {
    const { header } = PutResponse.decode(await client.call(PATHS.put, put('/awaited', value)));
    const request = { revision: Number(header?.revision), keys: [Buffer.from('/awaited')] };
    const encoded = RenderWaitRequest.encode(RenderWaitRequest.fromPartial(request)).finish();
    const { files, problems } = RenderWaitResponse.decode(await client.call(PATHS.renderWait, encoded));
    if (files.length !== 1 || problems.length > 0) throw new Error(`the wait for ${value} has failed`);
  };
  const putForHook = async (value: string): Promise<void> => {
    await Promise.all([destinations.waitFor('ran', value), client.call(PATHS.put, put('/hooked', value))]);
  };
  const costOf = async (change: (value: string) => Promise<void>): Promise<number> => {
    for (let index = 0; index < WARM_UP_CHANGES; index++) await change(`<warm-up ${index}>`);
    const before = await cpuMsOnceIdle(server);
    for (let index = 0; index < changes; index++) await change(`<${index}>`);
    return ((await cpuMsOnceIdle(server)) - before) / changes;
  };

  try {
    await putSites(client, count);
    await destinations.waitFor(`site-${count - 1}`, 'listen', TIMEOUT_MS);
    await cpuMsOnceIdle(server);
    // After a restart, neither daemon is warmed up by writing its files.
    client.close();
    await server.stop();
    await server.run();
    client = await LoadClient.connect(server.endpoint);
    await cpuMsOnceIdle(server);
    return { wait: await costOf(putAndWait), hook: await costOf(putForHook) };
  } finally {
    client.close();
    destinations.close();
    await server.remove();
    await removeDirectory(directory);
  }
}
