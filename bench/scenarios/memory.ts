import { makeDirectory, removeDirectory } from '../cleanup.ts';
import { site, verifySite } from '../footprint/setup.ts';
import { runGoLoad } from '../go-load.ts';
import { type Figure, median } from '../report.ts';
import type { Bench } from '../runner.ts';
import { Server } from '../servers.ts';
import { writeConfdir } from './render/confdir.ts';
import { runToExit } from './render/process.ts';

const MiB = 2 ** 20;
const PEAK: Figure = { name: 'peak anonymous memory after 50,000 puts', unit: 'MiB', better: 'lower' };
const LOADS = [
  { clients: 100, puts: 10_000 },
  { clients: 1_000, puts: 40_000 },
];
/** The kernel records a peak only for all resident memory, so the anonymous part is sampled. */
const SAMPLE_MS = 20;

const VARIABLES: Figure = {
  name: 'one-shot of 50 files, with 1,050 unrelated variables ÷ without',
  unit: '×',
  better: 'lower',
};
const SITES = Array.from({ length: 50 }, (_, index) => `site${index}`);
/** Kubernetes sets seven variables for each service of the namespace. */
const UNRELATED = Object.fromEntries(
  Array.from({ length: 150 * 7 }, (_, index) => [`SERVICE_${index}_PORT_80_TCP`, 'tcp://10.96.0.1:80']),
);
const RUNS_PER_ROUND = 3;

/** What a busy member costs in memory, and what a large environment costs a one-shot. */
export async function memory(bench: Bench): Promise<void> {
  for (let round = 1; round <= bench.rounds; round++) {
    bench.report.round = round;
    if (bench.wants(PEAK))
      for (const kind of round % 2 === 1 ? bench.kinds : [...bench.kinds].reverse())
        await bench.attempt(PEAK.name, kind, async () => {
          const server = await Server.start(kind, []);
          try {
            bench.report.add(PEAK, kind, (await peakDuringPuts(server, bench.quick ? 0.1 : 1)) / MiB);
          } finally {
            await server.remove();
          }
        });
    if (bench.wants(VARIABLES))
      await bench.attempt(VARIABLES.name, 'confetd', async () =>
        bench.report.add(VARIABLES, 'confetd', await costOfVariables(bench.quick ? 1 : RUNS_PER_ROUND)),
      );
  }
}

/** Returns the most anonymous memory, in bytes, that the server has during this share of the puts. */
async function peakDuringPuts(server: Server, share: number): Promise<number> {
  let peak = 0;
  let failure: unknown;
  const sampler = setInterval(() => {
    try {
      peak = Math.max(peak, server.anonymousBytes());
    } catch (error) {
      failure ??= error;
    }
  }, SAMPLE_MS);
  try {
    for (const { clients, puts } of LOADS) {
      const length = { requests: puts * share };
      await runGoLoad({ workload: 'put', servers: [server], clients, connections: 100, length });
    }
  } finally {
    clearInterval(sampler);
  }
  if (failure !== undefined) throw failure;
  return peak;
}

/** Returns the time of a one-shot with the unrelated variables, divided by its time without them. */
async function costOfVariables(runs: number): Promise<number> {
  const directory = await makeDirectory('variables');
  let port = 0;
  const run = async (unrelated: Readonly<Record<string, string>>): Promise<number> => {
    port++;
    const keys = SITES.flatMap((name) => [
      [`${name.toUpperCase()}_HOST`, '10.0.0.1'],
      [`${name.toUpperCase()}_PORT`, String(port)],
    ]);
    const flags = ['--onetime', '--backend=env', `--confdir=${directory}`];
    const seconds = await runToExit(directory, flags, undefined, {
      ...unrelated,
      ...Object.fromEntries(keys),
    });
    for (const name of SITES) verifySite(directory, name, port);
    return seconds;
  };
  try {
    await writeConfdir(directory, SITES.map(site));
    // Writes the files that the other runs replace.
    await run({});
    const ratios: number[] = [];
    for (let count = 0; count < runs; count++) ratios.push((await run(UNRELATED)) / (await run({})));
    return median(ratios);
  } finally {
    await removeDirectory(directory);
  }
}
