import { onFinished, withCleanups } from '../../../test/support/cleanups.ts';
import { makeDirectory, removeDirectory } from '../../cleanup.ts';
import { perSecond, readUsage } from '../../footprint/usage.ts';
import { LoadClient } from '../../grpc-load.ts';
import type { Bench } from '../../runner.ts';
import { Server } from '../../servers.ts';
import { sleep } from '../../timeout.ts';
import { writeConfdir } from './confdir.ts';
import { cpuMsOnceIdle, figure, putSites, SITES } from './scale.ts';
import { comparison, until } from './sites.ts';

const FEW = 10;
const MANY = 2_100;
/** The requests of one round, by path. */
const REQUESTS = { '/metrics': 10, '/readyz/render': 50 };
const IDLE_MS = 15_000;

async function get({ endpoint }: Server, path: string): Promise<string> {
  const response = await fetch(`http://${endpoint}${path}`);
  const body = await response.text();
  if (!response.ok) throw new Error(`${path} has the status ${response.status}: ${body}`);
  return body;
}

/** Starts a daemon, and waits until its `count` files are up to date. */
async function start(count: number): Promise<Server> {
  const directory = await makeDirectory('monitoring');
  onFinished(() => removeDirectory(directory));
  await writeConfdir(directory, [SITES]);
  const server = await Server.start('confetd', [`--confdir=${directory}`]);
  onFinished(() => server.remove());
  const client = await LoadClient.connect(server.endpoint);
  await putSites(client, count).finally(() => client.close());
  await until('the files', async () => {
    await cpuMsOnceIdle(server);
    return (await get(server, '/metrics')).includes(`{state="up_to_date"} ${count}\n`);
  });
  return server;
}

/** The daemon's milliseconds of processor time for one request. */
async function cost(server: Server, path: string, requests: number): Promise<number> {
  const before = readUsage([server.pid]);
  for (let sent = 0; sent < requests; sent++) await get(server, path);
  const after = readUsage([server.pid]);
  return (perSecond(before, after, 'cpuNs') * (after.atMs - before.atMs)) / 1e9 / requests;
}

/** Measures how the cost of a scrape and of a health check grows with the number of files. */
export async function monitoring(bench: Bench): Promise<void> {
  if (!bench.kinds.includes('confetd')) return;
  const count = bench.quick ? 2 * FEW : MANY;
  await withCleanups(async () => {
    const [few, many] = [await start(FEW), await start(count)];
    for (const [path, requests] of Object.entries(REQUESTS)) {
      const { isWanted, run } = comparison(
        bench,
        path,
        `${FEW} files`,
        `${count.toLocaleString('en')} files`,
      );
      if (isWanted)
        await run(async () => [await cost(few, path, requests), await cost(many, path, requests)]);
    }
    await cpuMsOnceIdle(few);
    const before = readUsage([few.pid]);
    await sleep(IDLE_MS);
    const wakeUps = perSecond(before, readUsage([few.pid]), 'wakeUps');
    bench.report.add(figure(`wake-ups after a scrape: ${FEW} files`, '1/s'), 'confetd', wakeUps);
  });
}
