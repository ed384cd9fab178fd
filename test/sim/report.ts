import type { Result } from './run.js';

const TAIL_LINES = 60;

/** Describes the violation, how to repeat the run, and what happened just before. */
export function describeViolation({ seed, profile, violation, tail }: Result): string {
  const lines = [
    '',
    ...tail.slice(-TAIL_LINES),
    `seed ${seed} (${profile}): ${violation?.invariant}: ${violation?.detail}`,
    `replay: npm run sim -- --seed ${seed} --trace`,
    '',
  ];
  return lines.join('\n');
}

/** Describes which seed found a planted bug, and how. */
export function describeDetection(name: string, result: Result | undefined): string {
  if (result === undefined) return `${name}: NOT FOUND`;
  const { seed, profile, violation } = result;
  return `${name}: found by seed ${seed} (${profile}): ${violation?.invariant}: ${violation?.detail.split('\n')[0]}`;
}

/** Collects results for the summary line. */
export class Summary {
  readonly failed: number[] = [];
  readonly #beganMs = performance.now();
  readonly #sums = new Map<string, number>();
  readonly #outcomes = new Map<string, number>();
  readonly #faults = new Map<string, number>();

  add({ seed, violation, virtualMs, lines, elections, revisions, counters }: Result): void {
    if (violation !== undefined) this.failed.push(seed);
    const { crashes, halts, installs, watched, outcomes, faults } = counters;
    addAll(this.#sums, {
      seeds: 1,
      virtualMs,
      lines,
      elections,
      revisions,
      crashes,
      halts,
      installs,
      watched,
    });
    addAll(this.#outcomes, outcomes);
    addAll(this.#faults, faults);
  }

  line(): string {
    const sum = (name: string) => this.#sums.get(name) ?? 0;
    const list = (counts: ReadonlyMap<string, number>) =>
      [...counts]
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .map(([name, count]) => `${count} ${name}`)
        .join(', ');
    const seconds = (performance.now() - this.#beganMs) / 1_000;
    return [
      `${sum('seeds')} seeds (${this.failed.length} failed${this.failed.length > 0 ? `: ${this.failed.join(' ')}` : ''})`,
      `${(sum('virtualMs') / 3_600_000).toFixed(2)} virtual hours in ${seconds.toFixed(1)} s`,
      `${sum('lines')} events`,
      `${sum('elections')} elections`,
      `${sum('crashes')} crashes`,
      `${sum('halts')} members halted`,
      `${sum('installs')} snapshots installed`,
      `${sum('revisions')} revisions`,
      `${sum('watched')} revisions delivered to watchers`,
      `operations: ${list(this.#outcomes)}`,
      `faults: ${list(this.#faults)}`,
    ].join('; ');
  }
}

function addAll(sums: Map<string, number>, counts: Readonly<Record<string, number>>): void {
  for (const [name, count] of Object.entries(counts)) sums.set(name, (sums.get(name) ?? 0) + count);
}
