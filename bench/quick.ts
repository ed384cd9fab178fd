import { existsSync, readFileSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './distributions.ts';
import { figureTable, formatRatio, type Row } from './report.ts';

const TMPFS = '/dev/shm';
const NEEDED_BYTES = 4 * 2 ** 30;
const FILE = join(root, 'bench/recorded.json');

/** confetd's cost divided by the other program's, by figure. */
type Ratios = Readonly<Record<string, number>>;

function recordedRatios(): Ratios {
  return JSON.parse(readFileSync(FILE, 'utf8'));
}

/** Prints the main figures beside the recorded ratios, and replaces those if `isRecorded`. */
export async function quick(measure: () => Promise<readonly Row[]>, isRecorded: boolean): Promise<void> {
  if (existsSync(TMPFS)) {
    const { bavail, bsize } = statfsSync(TMPFS);
    // The time of a synced write varies too much to compare one day with another.
    if (bavail * bsize > NEEDED_BYTES) process.env.TMPDIR = TMPFS;
  }
  const recorded = recordedRatios();
  const rows = await measure();
  process.stdout.write(figureTable(rows, recorded));
  if (!isRecorded) return;
  const ratios = rows.flatMap(({ name, ratio }) =>
    ratio === undefined ? [] : [[name, Number(formatRatio(ratio))] as const],
  );
  writeFileSync(FILE, `${JSON.stringify({ ...recorded, ...Object.fromEntries(ratios) }, undefined, 2)}\n`);
  process.stdout.write(`${FILE}\n`);
}
