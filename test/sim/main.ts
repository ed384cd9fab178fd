import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { PLANTED_BUGS } from './planted/all.ts';
import { findPlantedBugs, runMany } from './pool.ts';
import { describeDetection, describeViolation, Summary } from './report.ts';
import type { Result } from './result.ts';
import { runSeed } from './run.ts';

const USAGE = `usage: npm run sim -- [--seed N | --seeds COUNT [--from N]] [--profile NAME] [--workers N] [--trace] [--hashes]
  --seed N      replay one seed; with --trace every event is printed, one line each
  --seeds COUNT run that many seeds, from --from (default 1) on
  --profile     use this fault profile for all seeds, instead of the one that each seed selects; 'renderer' simulates
                the renderer instead of a cluster, and 'hooks' the renderer with hooks
  --workers N   threads (default: one for each core)
  --planted     plant each bug of planted/ in turn, and report which seed finds it
  --plant NAME  the same for one of them; can be repeated
  --hashes      print each seed's profile and the hash of its trace
`;

interface Arguments {
  readonly seeds: readonly number[];
  readonly profile: string | undefined;
  readonly workers: number;
  readonly trace: boolean;
  readonly hashes: boolean;
  /** Names of the bugs to plant; undefined for a normal run. */
  readonly planted: readonly string[] | undefined;
}

/** Returns undefined if the arguments are invalid. */
function parseArguments(args: readonly string[]): Arguments | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      seed: { type: 'string', multiple: true },
      seeds: { type: 'string' },
      from: { type: 'string' },
      profile: { type: 'string' },
      workers: { type: 'string' },
      trace: { type: 'boolean' },
      hashes: { type: 'boolean' },
      planted: { type: 'boolean' },
      plant: { type: 'string', multiple: true },
    },
  });
  const count = Number(values.seeds ?? (values.seed === undefined ? 100 : 0));
  const from = Number(values.from ?? 1);
  const seeds = [
    ...(values.seed ?? []).map(Number),
    ...Array.from({ length: count }, (_, index) => from + index),
  ];
  const workers = Number(values.workers ?? availableParallelism());
  const names = PLANTED_BUGS.map(({ name }) => name);
  if (values.plant?.some((name) => !names.includes(name)) === true) return undefined;
  if (seeds.length === 0 || ![...seeds, workers].every((value) => Number.isSafeInteger(value) && value >= 0))
    return undefined;
  return {
    seeds,
    profile: values.profile,
    workers: Math.max(workers, 1),
    trace: values.trace ?? false,
    hashes: values.hashes ?? false,
    planted: values.planted === true ? names : values.plant,
  };
}

const write = (text: string) => process.stdout.write(text);

async function main(): Promise<number> {
  const options = parseArguments(process.argv.slice(2));
  if (options === undefined) {
    process.stderr.write(USAGE);
    return 2;
  }
  if (options.planted !== undefined) return await checkPlantedBugs(options.planted, options.workers);
  const print = options.trace ? (line: string) => write(`${line}\n`) : undefined;
  const summary = new Summary();
  const done = (result: Result) => {
    summary.add(result);
    if (options.hashes) write(`${result.seed} ${result.profile} ${result.hash}\n`);
    if (result.violation !== undefined) write(describeViolation(result));
  };
  if (options.seeds.length === 1)
    done(await runSeed(options.seeds[0] as number, { profile: options.profile, print }));
  else await runMany(options, done);
  write(`${summary.line()}\n`);
  return summary.failed.length === 0 ? 0 : 1;
}

/** Checks that the simulator finds each planted bug. */
async function checkPlantedBugs(names: readonly string[], workers: number): Promise<number> {
  let missed = 0;
  await findPlantedBugs(names, workers, (name, result) => {
    write(`${describeDetection(name, result)}\n`);
    if (result === undefined) missed++;
  });
  return missed === 0 ? 0 : 1;
}

process.exitCode = await main();
