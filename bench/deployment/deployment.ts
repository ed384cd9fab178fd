import { failuresCell, milliseconds } from '../reloads/cells.ts';
import { nameAndVersion, SERVICES } from '../reloads/services.ts';
import { format, median } from '../report.ts';
import type { Bench } from '../runner.ts';
import { methods } from './methods.ts';
import { BALANCERS, type RollResult, roll, type Scale } from './roll.ts';
import { switchColors } from './switch.ts';

const CLIENTS = { uploadMs: 8_000, silenceMs: 3_000 };
const FULL: Scale = { ...CLIENTS, servers: 20, switches: 4, requestsPerSecond: 500, slowMs: 10_000 };
const QUICK: Scale = { ...CLIENTS, servers: 2, switches: 1, requestsPerSecond: 50, slowMs: 3_000 };
/** A deployment mostly waits, but its requests need part of a core. */
const AT_A_TIME = 2;

interface Subject {
  readonly name: string;
  run(): Promise<RollResult>;
}

/** A rolling deployment behind two load balancers with each method, and blue/green switches behind each of them. */
export async function deployment(bench: Bench): Promise<void> {
  const scale = bench.quick ? QUICK : FULL;
  const rolls = methods().map((method) => ({ name: method.name, run: () => roll(method, scale) }));
  await measure(bench, SERVICES.map(nameAndVersion).join(' and '), rolls);
  const switches = BALANCERS.map((kind) => ({
    name: `${nameAndVersion(kind)}: switch with \`put --drain\``,
    run: () => switchColors(kind, scale),
  }));
  await measure(bench, 'blue/green', switches);
}

/** Adds a table with a row for each subject. */
async function measure(bench: Bench, title: string, all: readonly Subject[]): Promise<void> {
  const subjects = all.filter(bench.wants).map((subject) => ({ subject, results: [] as RollResult[] }));
  for (let round = 1; round <= bench.longRounds; round++)
    for (let at = 0; at < subjects.length; at += AT_A_TIME)
      await Promise.all(
        subjects.slice(at, at + AT_A_TIME).map(({ subject, results }) => {
          process.stderr.write(`deployment: round ${round} of ${bench.longRounds}, ${subject.name}\n`);
          return bench.attempt('deployment', subject.name, async () => {
            results.push(await subject.run());
          });
        }),
      );
  const measured = subjects.filter(({ results }) => results.length > 0);
  if (measured.length === 0) return;
  bench.report.addTable({
    header: [title, 'failed requests', 'delay, median', 'maximum', 'whole deployment'],
    rows: measured.map(({ subject, results }) => [subject.name, ...cells(results)]),
    rounds: Object.fromEntries(measured.map(({ subject, results }) => [subject.name, results])),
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
