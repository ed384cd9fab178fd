import { existsSync, readFileSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './distributions.js';
import { figureTable, type Row } from './report.js';

/** A ratio varies by several percent from run to run. */
const REGRESSION_THRESHOLD = 0.85;
const MAX_RUNS = 4;
const TMPFS = '/dev/shm';
const NEEDED_BYTES = 4 * 2 ** 30;
const FILE = join(root, 'bench/recorded.json');

/** How many times better confetd was, by figure. */
export type Ratios = Readonly<Record<string, number>>;

export interface MainRow extends Row {
  /** The part of the benchmark that also measures it. */
  readonly part: string;
}

/** Measures the main figures, by default all, or those with these names. */
export type Measure = (names?: ReadonlySet<string>) => Promise<readonly MainRow[]>;

/**
 * Prints the main figures beside the recorded ratios. `--record` replaces those, and `--check` measures suspected
 * regressions again. Returns false if one is confirmed.
 */
export async function quick(measure: Measure, flag: string | undefined): Promise<boolean> {
  if (existsSync(TMPFS)) {
    const { bavail, bsize } = statfsSync(TMPFS);
    // The time of a synced write varies too much to compare one day with another.
    if (bavail * bsize > NEEDED_BYTES) process.env.TMPDIR = TMPFS;
  }
  const recorded: Ratios = JSON.parse(readFileSync(FILE, 'utf8'));
  const rows = await (flag === '--check' ? measureRepeatedly(measure, recorded) : measure());
  process.stdout.write(figureTable(rows, recorded));
  if (flag === '--record') {
    const ratios = rows.flatMap(({ name, ratio }) =>
      ratio === undefined ? [] : [[name, Number(ratio.toFixed(2))] as const],
    );
    writeFileSync(FILE, `${JSON.stringify({ ...recorded, ...Object.fromEntries(ratios) }, undefined, 2)}\n`);
    process.stdout.write(`${FILE}\n`);
  }
  if (flag !== '--check') return true;
  const regressions = findRegressions(rows, recorded);
  for (const { name, part, ratio } of regressions) {
    process.stdout.write(
      `${name}: only ${ratio?.toFixed(2)} times as good, in the best of ${MAX_RUNS} runs; ${recorded[name]} is recorded. ` +
        `To measure it for longer: npm run bench -- ${part}\n`,
    );
  }
  return regressions.length === 0;
}

/**
 * Measures suspected regressions again, and keeps the best ratio of each figure: another process can spoil one
 * measurement, but hardly all.
 */
export async function measureRepeatedly(measure: Measure, recorded: Ratios): Promise<readonly MainRow[]> {
  const best = new Map((await measure()).map((row) => [row.name, row]));
  for (let run = 2; run <= MAX_RUNS; run++) {
    const suspects = new Set(findRegressions([...best.values()], recorded).map(({ name }) => name));
    if (suspects.size === 0) break;
    process.stderr.write(`run ${run} of at most ${MAX_RUNS} for ${[...suspects].join('; ')}\n`);
    for (const row of await measure(suspects))
      if ((row.ratio ?? 0) > (best.get(row.name)?.ratio ?? 0)) best.set(row.name, row);
  }
  return [...best.values()];
}

function findRegressions(rows: readonly MainRow[], recorded: Ratios): readonly MainRow[] {
  return rows.filter(
    ({ name, ratio }) => ratio !== undefined && ratio < REGRESSION_THRESHOLD * (recorded[name] ?? 0),
  );
}
