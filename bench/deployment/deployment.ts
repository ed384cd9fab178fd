import { failuresCell, milliseconds } from '../reloads/cells.js';
import { nameAndVersion, SERVICES } from '../reloads/services.js';
import { format, median } from '../report.js';
import type { Bench } from '../runner.js';
import { methods } from './methods.js';
import { type RollResult, roll, type Scale } from './roll.js';

const FULL: Scale = { servers: 20, requestsPerSecond: 500, slowMs: 10_000 };
const QUICK: Scale = { servers: 2, requestsPerSecond: 50, slowMs: 3_000 };
/** A deployment mostly waits, but its requests need part of a core. */
const AT_A_TIME = 2;

/** A rolling deployment behind two load balancers, with each method. */
export async function deployment(bench: Bench): Promise<void> {
  const scale = bench.quick ? QUICK : FULL;
  const subjects = methods()
    .filter(bench.wants)
    .map((method) => ({ method, results: [] as RollResult[] }));
  for (let round = 1; round <= bench.longRounds; round++)
    for (let at = 0; at < subjects.length; at += AT_A_TIME)
      await Promise.all(
        subjects.slice(at, at + AT_A_TIME).map(({ method, results }) => {
          process.stderr.write(`deployment: round ${round} of ${bench.longRounds}, ${method.name}\n`);
          return bench.attempt('deployment', method.name, async () => {
            results.push(await roll(method, scale));
          });
        }),
      );
  const measured = subjects.filter(({ results }) => results.length > 0);
  if (measured.length === 0) return;
  const title = SERVICES.map(nameAndVersion).join(' and ');
  bench.report.addTable({
    header: [title, 'failed requests', 'delay, median', 'maximum', 'whole deployment'],
    rows: measured.map(({ method, results }) => [method.name, ...cells(results)]),
    rounds: Object.fromEntries(measured.map(({ method, results }) => [method.name, results])),
  });
}

function cells(rounds: readonly RollResult[]): readonly string[] {
  const delays = rounds.flatMap(({ delaysMs }) => delaysMs);
  return [
    failuresCell(rounds),
    milliseconds(median(delays)),
    milliseconds(Math.max(...delays)),
    `${format(median(rounds.map(({ durationMs }) => durationMs)) / 1_000)} s`,
  ];
}
