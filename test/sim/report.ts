import type { Counts, Result } from './result.ts';

const TAIL_LINES = 60;

/** Describes the violation, how to repeat the run, and what happened just before. */
export function describeViolation({ seed, profile, violation, tail }: Result): string {
  const lines = [
    '',
    ...tail.slice(-TAIL_LINES),
    `seed ${seed} (${profile}): ${violation?.invariant}: ${violation?.detail}`,
    `replay: npm run sim -- --seed ${seed} --profile ${profile} --trace`,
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
  readonly #totals = new Map<string, number>();
  readonly #operations = new Map<string, number>();
  readonly #faults = new Map<string, number>();
  readonly #checks = new Map<string, number>();
  readonly #exemptions = new Map<string, number>();
  #seeds = 0;
  #virtualMs = 0;

  add({
    seed,
    violation,
    virtualMs,
    totals,
    operations,
    faults,
    checks = {},
    exemptions = {},
  }: Result): void {
    if (violation !== undefined) this.failed.push(seed);
    this.#seeds++;
    this.#virtualMs += virtualMs;
    addAll(this.#totals, totals);
    addAll(this.#operations, operations);
    addAll(this.#faults, faults);
    addAll(this.#checks, checks);
    addAll(this.#exemptions, exemptions);
  }

  line(): string {
    const list = (counts: ReadonlyMap<string, number>) =>
      [...counts].sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, count]) => `${count} ${name}`);
    const seconds = (performance.now() - this.#beganMs) / 1_000;
    return [
      `${this.#seeds} seeds (${this.failed.length} failed${this.failed.length > 0 ? `: ${this.failed.join(' ')}` : ''})`,
      `${(this.#virtualMs / 3_600_000).toFixed(2)} virtual hours in ${seconds.toFixed(1)} s`,
      ...list(this.#totals),
      ...(this.#operations.size > 0 ? [`operations: ${list(this.#operations).join(', ')}`] : []),
      `faults: ${list(this.#faults).join(', ')}`,
      ...(this.#checks.size > 0 ? [`checks: ${list(this.#checks).join(', ')}`] : []),
      ...(this.#exemptions.size > 0 ? [`exemptions: ${list(this.#exemptions).join(', ')}`] : []),
    ].join('; ');
  }
}

function addAll(sums: Map<string, number>, counts: Counts): void {
  for (const [name, count] of Object.entries(counts)) sums.set(name, (sums.get(name) ?? 0) + count);
}
