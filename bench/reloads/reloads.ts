import type { Bench } from '../runner.ts';
import { type BadChangeResult, tryBadChange } from './bad-changes.ts';
import { badChangeCell, reloadCells, reloadRatioCells } from './cells.ts';
import { type ChangesResult, changeServers, type Pace } from './changes.ts';
import { confetdAndConfd, programs } from './programs.ts';
import { nameAndVersion, nginx, SERVICES } from './services.ts';

const FULL: Pace = { changes: 100, everyMs: 600, requestsPerSecond: 500 };
const QUICK: Pace = { ...FULL, changes: 10, requestsPerSecond: 50 };

/** Replaces servers of nginx while no old worker can exit. They accumulate, so every round makes all changes. */
export async function longRequests(bench: Bench): Promise<void> {
  const pace = bench.quick ? QUICK : FULL;
  const subjects = confetdAndConfd()
    .filter((program) => bench.wants({ name: `${nginx.name}, ${program.name}` }))
    .map((program) => ({ program, results: [] as ChangesResult[] }));
  for (let round = 1; round <= bench.longRounds; round++) {
    for (const { program, results } of round % 2 === 1 ? subjects : [...subjects].reverse()) {
      process.stderr.write(`${nginx.name}: round ${round} of ${bench.longRounds}, ${program.name}\n`);
      await bench.attempt(nginx.name, program.name, async () => {
        const result = await changeServers(program, nginx, pace);
        results.push(result);
        const { failedSeconds, restarts, reported, exited } = result.badChange;
        if (program.name === 'confetd' && (failedSeconds > 0 || !restarts || !reported || exited))
          throw new Error(`after a bad change: ${badChangeCell([result.badChange])}`);
      });
    }
  }
  const rounds = Object.fromEntries(subjects.map(({ program, results }) => [program.name, results]));
  const header = [
    `${nameAndVersion(nginx)}, ${pace.changes} changes a round`,
    'failed requests',
    'reloads a round',
    'worker processes at once',
    'their memory',
    'new server in use, median',
    'p99',
    'bad change',
  ];
  const rows = Object.entries(rounds).map(([name, results]) => [
    name,
    ...reloadCells(results),
    badChangeCell(results.map(({ badChange }) => badChange)),
  ]);
  const [confetd, confd] = subjects;
  if (confetd && confd) rows.push(['ratio', ...reloadRatioCells(confetd.results, confd.results), '–']);
  if (rows.length > 0) bench.report.addTable({ header, rows, rounds });
}

/** Makes changes that HAProxy and nginx can't run with. Those of one service run at the same time: they mostly wait. */
export async function badChanges(bench: Bench, all = programs()): Promise<void> {
  const rows: string[][] = [];
  const rounds: Record<string, BadChangeResult[]> = {};
  for (const kind of SERVICES) {
    const changes = Object.keys(kind.badChanges(0)).map((change) => ({
      change,
      name: `${nameAndVersion(kind)}: ${change}`,
      cells: all.map((program) => ({ program, results: [] as BadChangeResult[] })),
    }));
    for (let round = 1; round <= bench.longRounds; round++) {
      process.stderr.write(`${kind.name}: round ${round} of ${bench.longRounds}\n`);
      const attempts = changes.flatMap(({ change, name, cells }) =>
        cells.map(({ program, results }) =>
          bench.attempt(name, program.name, async () => {
            results.push(await tryBadChange(program, kind, change));
          }),
        ),
      );
      await Promise.all(attempts);
    }
    for (const { name, cells } of changes) {
      rows.push([name, ...cells.map(({ results }) => badChangeCell(results))]);
      for (const { program, results } of cells) rounds[`${name}, ${program.name}`] = results;
    }
  }
  bench.report.addTable({ header: ['', ...all.map(({ name }) => name)], rows, rounds });
}
