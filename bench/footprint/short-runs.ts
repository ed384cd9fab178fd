import { rm } from 'node:fs/promises';
import { RangeResponse } from '../../src/proto/generated/etcd_rpc.ts';
import { makeDirectory, removeDirectory } from '../cleanup.ts';
import type { Command } from '../distributions.ts';
import { LoadClient } from '../grpc-load.ts';
import { PATHS, range } from '../messages.ts';
import { median } from '../report.ts';
import { destination, writeConfdir } from '../scenarios/render/confdir.ts';
import { runToExit } from '../scenarios/render/process.ts';
import type { Server } from '../servers.ts';
import type { Samples, Subject } from './samples.ts';
import { type Programs, putSites, renderCommand, renderersOf, site, verifySite } from './setup.ts';

type ShortRun = 'replace' | 'create' | 'replaceFromEtcd' | 'put';

const SITE = 'web';
const RUNS_PER_ROUND = 5;

/** Runs a process in a directory, checks its result, and returns its duration in seconds. */
type Run = (directory: string, sequence: number) => Promise<number>;

/** Measures processes from start to exit. The programs alternate after each run, so that noise affects them alike. */
export async function shortRuns(
  samples: Samples,
  metric: ShortRun,
  programs: Programs,
  store: Server,
  rounds: number,
): Promise<void> {
  const emptyNodes = programs.distributions.map(({ name, node }): [Subject, Run] => [
    `Node.js of the ${name}`,
    (directory) => runToExit(directory, ['-e', '0'], [node]),
  ]);
  const runs = [
    ...emptyNodes,
    ...(metric === 'put' ? puts(programs, store) : oneShots(metric, programs, store)),
  ];
  const subjects = await Promise.all(
    runs.map(async ([subject, run]) => {
      const directory = await makeDirectory('short-run');
      await writeConfdir(directory, [site(SITE)]);
      return { subject, run, directory, times: [] as number[] };
    }),
  );
  let sequence = 0;
  try {
    // The first run fills the caches, and writes the file that the next one replaces.
    for (const { run, directory } of subjects) await run(directory, ++sequence);
    for (let round = 0; round < rounds; round++) {
      for (let count = 0; count < RUNS_PER_ROUND; count++)
        for (const { run, directory, times } of subjects.reverse())
          times.push(await run(directory, ++sequence));
      for (const { subject, times } of subjects) samples.add(metric, subject, 1000 * median(times.splice(0)));
    }
  } finally {
    await Promise.all(subjects.map(({ directory }) => removeDirectory(directory)));
  }
}

function oneShots(metric: Exclude<ShortRun, 'put'>, programs: Programs, store: Server): [Subject, Run][] {
  return renderersOf(programs).map((renderer) => [
    renderer.subject,
    async (directory, port) => {
      if (metric === 'create') await rm(destination(directory, SITE), { force: true });
      if (metric === 'replaceFromEtcd') await putSites(store, [SITE], port);
      const command: Command =
        metric === 'replaceFromEtcd'
          ? renderCommand(renderer.program, '--onetime', store, directory)
          : [...renderer.program, '--onetime', '--backend=env', `--confdir=${directory}`];
      const seconds = await runToExit(directory, [], command, {
        WEB_HOST: '10.0.0.1',
        WEB_PORT: String(port),
      });
      verifySite(directory, SITE, port);
      return seconds;
    },
  ]);
}

function puts({ distributions, peers }: Programs, { endpoint }: Server): [Subject, Run][] {
  const clients = distributions.map(({ name, confetctl }): [Subject, Command] => [name, confetctl]);
  if (peers !== undefined) clients.push(['peer', [peers.etcdctl]]);
  return clients.map(([subject, command]) => [
    subject,
    async (directory, sequence) => {
      const value = String(sequence);
      const seconds = await runToExit(directory, ['--endpoints', endpoint, 'put', '/key', value], command);
      const client = await LoadClient.connect(endpoint);
      const response = await client.call(PATHS.range, range('/key')).finally(() => client.close());
      const stored = Buffer.from(RangeResponse.decode(response).kvs[0]?.value ?? []).toString();
      if (stored !== value) throw new Error(`the key has the value “${stored}”, not “${value}”`);
      return seconds;
    },
  ]);
}
