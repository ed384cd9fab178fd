import { groupBy } from '../../src/lib/index.ts';
import type { LoadResult } from '../../test/e2e/services/load.ts';
import { percentiles } from '../closed-loop.ts';
import { format, formatRatio, median } from '../report.ts';
import type { BadChangeResult } from './bad-changes.ts';
import type { ReloadResult } from './changes.ts';
import type { RoundResult } from './latency/subject.ts';

const NOT_MEASURED = 'not measured';

export const milliseconds = (ms: number): string => `${format(ms)} ms`;

/** Requests and times are those of all rounds together; the other figures are medians of the rounds. */
export function reloadCells(rounds: readonly ReloadResult[]): readonly string[] {
  if (rounds.length === 0) return [NOT_MEASURED];
  const { reloads, workers, workerBytes, p50Ms, p99Ms } = reloadFigures(rounds);
  return [
    failuresCell(rounds),
    format(reloads),
    format(workers),
    `${format(workerBytes / 2 ** 20)} MiB`,
    milliseconds(p50Ms),
    milliseconds(p99Ms),
  ];
}

/** The figures of {@link reloadCells} for confetd, divided by those for confd. */
export function reloadRatioCells(
  confetd: readonly ReloadResult[],
  confd: readonly ReloadResult[],
): readonly string[] {
  const [ours, theirs] = [confetd, confd].map((rounds) =>
    rounds.length === 0 ? undefined : reloadFigures(rounds),
  );
  const names = ['reloads', 'workers', 'workerBytes', 'p50Ms', 'p99Ms'] as const;
  return ['–', ...names.map((name) => formatRatio(ours && theirs && ours[name] / theirs[name]))];
}

function reloadFigures(rounds: readonly ReloadResult[]) {
  return {
    reloads: median(rounds.map(({ reloads }) => reloads)),
    workers: median(rounds.map(({ workers }) => workers)),
    workerBytes: median(rounds.map(({ workerBytes }) => workerBytes)),
    ...percentiles(rounds.flatMap(({ latenciesMs }) => latenciesMs)),
  };
}

/**
 * The times are medians of all changes, and the ratio is the median of the rounds' ratios. Reloads and failed requests
 * are sums.
 */
export function latencyCells(
  confetd: readonly RoundResult[],
  confd: readonly RoundResult[],
): readonly string[] {
  const both = [confetd, confd];
  const sums = (count: (round: RoundResult) => number): string =>
    both.map((rounds) => rounds.reduce((sum, round) => sum + count(round), 0)).join(' and ');
  const ratio = median(
    confetd.map(({ latenciesMs }, at) => median(latenciesMs) / median(confd[at]?.latenciesMs ?? [])),
  );
  return [
    ...both.map((rounds) => milliseconds(median(rounds.flatMap(({ latenciesMs }) => latenciesMs)))),
    formatRatio(ratio),
    sums(({ reloads }) => reloads),
    sums(({ failures }) => failures.length),
  ];
}

/** Like {@link latencyCells}, for the last old answer. The sums are left to that row. */
export function lastOldCells(
  confetd: readonly RoundResult[],
  confd: readonly RoundResult[],
): readonly string[] {
  const untilLastOld = (round: RoundResult) => ({ ...round, latenciesMs: [round.lastOldMs ?? Number.NaN] });
  return [...latencyCells(confetd.map(untilLastOld), confd.map(untilLastOld)).slice(0, 3), '–', '–'];
}

/** A sum, because a median would hide the failures of a single round. */
export function failuresCell(rounds: readonly LoadResult[]): string {
  const requests = rounds.reduce((sum, round) => sum + round.requests, 0);
  const failures = rounds.flatMap((round) => round.failures);
  const kinds = groupBy(
    failures,
    (failure) => failure.replace(/(?: 127\.0\.0\.1|\r\n).*|\s+$/gs, '') || 'no response',
  );
  const details = [...kinds].map(([kind, { length }]) => `${length} × ${kind}`).join(', ');
  return `${failures.length} of ${format(requests)}${details === '' ? '' : ` (${details})`}`;
}

/** The outcome that all rounds agree on, or else each outcome with its number of rounds. */
export function badChangeCell(rounds: readonly BadChangeResult[]): string {
  if (rounds.length === 0) return NOT_MEASURED;
  const outcomes = groupBy(rounds, ({ failedSeconds, restarts, reported, exited }) =>
    [failedSeconds > 0, restarts, reported, exited].join(),
  );
  const describe = (alike: readonly BadChangeResult[]): string =>
    outcomes.size === 1
      ? describeOutcome(alike)
      : `${describeOutcome(alike)} (${alike.length} of ${rounds.length} rounds)`;
  return [...outcomes.values()].map(describe).join(', or ');
}

/** Lists only the problems, in bold. */
function describeOutcome(alike: readonly BadChangeResult[]): string {
  const failedSeconds = median(alike.map((round) => round.failedSeconds));
  const problems = [
    ...(failedSeconds > 0 ? [`requests fail for ${failedSeconds.toFixed(1)} s`] : []),
    ...(alike.every(({ restarts }) => restarts) ? [] : ["can't start again"]),
    ...(alike.every(({ reported }) => reported) ? [] : ['no error logged']),
    ...(alike.some(({ exited }) => exited) ? ['the program exits'] : []),
  ];
  return problems.length > 0 ? `**${problems.join('; ')}**` : 'not affected, error logged';
}
