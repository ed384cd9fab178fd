import { makeDirectory, removeDirectory } from '../cleanup.ts';
import { type Confd, requireFork } from '../confd.ts';
import { type Command, selected } from '../distributions.ts';
import { IDLE_AFTER_MS, IdleHosts } from '../footprint/idle.ts';
import { Samples } from '../footprint/samples.ts';
import { site, verifySite } from '../footprint/setup.ts';
import { ROWS } from '../footprint/table.ts';
import { latencyAgainst } from '../reloads/latency/latency.ts';
import { confetdAndConfd } from '../reloads/programs.ts';
import { badChanges } from '../reloads/reloads.ts';
import { type Figure, median } from '../report.ts';
import type { Bench } from '../runner.ts';
import { changeAgainst } from './render/change.ts';
import { writeConfdir } from './render/confdir.ts';
import { runToExit } from './render/process.ts';

const UNTIL_CLIENTS = [
  'HAProxy, 5,000 servers: one is added',
  'nginx, 300 sites: one upstream',
  'nginx, one site: one upstream',
];
const SITE = 'web';
const RUNS_PER_ROUND = 5;

/** The rows of the README's table, and the change of a small file, compared with confd's maintained fork. */
export async function fork(bench: Bench): Promise<void> {
  const confd = requireFork();
  const { name, unit } = ROWS.renderOnlyMemory;
  const memory: Figure = { name, unit, better: 'lower' };
  const idle = new IdleHosts();
  try {
    // The idle programs start first, so that the other measurements use the time until theirs.
    if (bench.wants(memory)) await idle.addRenderers(selected, confd);
    await changeAgainst(bench, confd);
    await oneShot(bench, confd);
    await latencyAgainst(bench, confd, UNTIL_CLIENTS);
    if (bench.wants({ name: 'bad changes' })) await badChanges(bench, confetdAndConfd(confd));
    if (!bench.wants(memory)) return;
    const samples = new Samples();
    await idle.measure(samples, bench.quick ? 0 : IDLE_AFTER_MS, 0);
    bench.report.round = 1;
    bench.report.add(memory, 'confetd', median(samples.of('renderOnlyMemory', selected.name)));
    bench.report.add(memory, confd.name, median(samples.of('renderOnlyMemory', 'peer')));
  } finally {
    await idle.remove();
  }
}

/** The one-shot of the part `footprint`. confetd and the fork get the same arguments. */
function oneShot(bench: Bench, confd: Confd): Promise<void> {
  const figure: Figure = { name: ROWS.replace.name, unit: 'ms', better: 'lower' };
  let port = 0;
  const start = async () => {
    const directory = await makeDirectory('short-run');
    await writeConfdir(directory, [site(SITE)]);
    return { directory, remove: () => removeDirectory(directory) };
  };
  const run = async ({ directory }: { readonly directory: string }, program: string): Promise<void> => {
    const command: Command = program === 'confetd' ? selected.confetd : [confd.path];
    const times: number[] = [];
    while (times.length < RUNS_PER_ROUND) {
      const variables = { WEB_HOST: '10.0.0.1', WEB_PORT: String(++port) };
      times.push(
        await runToExit(directory, ['env', '--onetime', `--confdir=${directory}`], command, variables),
      );
      verifySite(directory, SITE, port);
    }
    bench.report.add(figure, program, 1000 * median(times));
  };
  return bench.paired(['confetd', confd.name], start, [{ figure, run }]);
}
