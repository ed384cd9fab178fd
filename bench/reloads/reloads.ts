import { format } from '../report.js';
import type { Bench } from '../runner.js';
import { programVersion } from '../servers.js';
import { type BadChangeResult, tryBadChange } from './bad-changes.js';
import { badChangeCell, dataFileCells, reloadCells } from './cells.js';
import { changeServers, type Pace } from './changes.js';
import { changeDataFiles, MAP_LINES, RENEWAL_EVERY } from './data-files.js';
import { confetdAndConfd, debouncedConsulTemplate, type Program, programs } from './programs.js';
import { haproxy, nginx, SERVICES, type ServiceKind } from './services.js';

const FULL: Pace = {
  changes: 100,
  everyMs: 600,
  requestsPerSecond: 500,
  slow: { everyMs: 2_000, lastsMs: 20_000 },
};
const QUICK: Pace = { ...FULL, changes: 10, requestsPerSecond: 50 };
/** These take longer than a slow request, so the number of old workers reaches its maximum. */
const MIN_CHANGES = 40;
/** Frequent enough that every worker gets one. */
const LONG_REQUESTS: Pace['slow'] = { everyMs: 200, lastsMs: 600_000 };

function paceOfRound(bench: Bench): Pace {
  return bench.quick ? QUICK : { ...FULL, changes: bench.perLongRound(FULL.changes, MIN_CHANGES) };
}

/** Replaces servers of HAProxy and nginx under load, with confetd, confd and consul-template. */
export async function reloads(bench: Bench): Promise<void> {
  const all = [...programs(), debouncedConsulTemplate()];
  for (const kind of SERVICES) await compare(bench, all, kind, paceOfRound(bench));
}

/** Replaces servers of nginx while no old worker can exit. They accumulate, so every round makes all changes. */
export function longRequests(bench: Bench): Promise<void> {
  return compare(bench, confetdAndConfd(), nginx, { ...(bench.quick ? QUICK : FULL), slow: LONG_REQUESTS });
}

/** Changes a large map and renews a certificate of HAProxy under load, with confetd and confd. */
export async function mapsAndCertificates(bench: Bench): Promise<void> {
  const pace = paceOfRound(bench);
  const rounds = await inRounds(bench, confetdAndConfd(), haproxy, (program) =>
    changeDataFiles(program, pace),
  );
  const header = [
    `${nameAndVersion(haproxy)}, ${pace.changes} changes of ${format(MAP_LINES)} lines and ${pace.changes / RENEWAL_EVERY} renewals a round`,
    'failed requests',
    'reloads a round',
    'map in effect, median',
    'slowest',
    'certificate in effect, median',
    'slowest',
  ];
  const rows = Object.entries(rounds).map(([name, results]) => [name, ...dataFileCells(results)]);
  bench.report.addTable({ header, rows, rounds });
}

async function compare(bench: Bench, all: readonly Program[], kind: ServiceKind, pace: Pace): Promise<void> {
  const wanted = all.filter((program) => bench.wants({ name: `${kind.name}, ${program.name}` }));
  const rounds = await inRounds(bench, wanted, kind, (program, onLoadEnd) =>
    changeServers(program, kind, pace, onLoadEnd),
  );
  const header = [
    `${nameAndVersion(kind)}, ${pace.changes} changes a round`,
    'failed requests',
    'reloads a round',
    'worker processes at once',
    'their memory',
    'new server in use, median',
    'p99',
  ];
  const rows = Object.entries(rounds).map(([name, results]) => [name, ...reloadCells(results)]);
  if (rows.length > 0) bench.report.addTable({ header, rows, rounds });
}

/**
 * Measures one program after the other in each round, and returns the results by program. A measurement can call
 * `onLoadEnd` when it only waits for its last responses: then the next one already starts.
 */
async function inRounds<T>(
  bench: Bench,
  all: readonly Program[],
  kind: ServiceKind,
  run: (program: Program, onLoadEnd: () => void) => Promise<T>,
): Promise<Readonly<Record<string, readonly T[]>>> {
  const subjects = all.map((program) => ({ program, results: [] as T[] }));
  const running: Promise<void>[] = [];
  for (let round = 1; round <= bench.longRounds; round++) {
    for (const { program, results } of round % 2 === 1 ? subjects : [...subjects].reverse()) {
      process.stderr.write(`${kind.name}: round ${round} of ${bench.longRounds}, ${program.name}\n`);
      await new Promise<void>((resolve) => {
        const measure = async (): Promise<void> => void results.push(await run(program, resolve));
        running.push(bench.attempt(kind.name, program.name, measure).then(resolve));
      });
    }
  }
  await Promise.all(running);
  return Object.fromEntries(subjects.map(({ program, results }) => [program.name, results]));
}

/** Makes changes that HAProxy and nginx can't run with. Those of one service run at the same time: they mostly wait. */
export async function badChanges(bench: Bench): Promise<void> {
  const all = programs();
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

function nameAndVersion({ name, program }: ServiceKind): string {
  return `${name} ${programVersion(program, '-v')}`;
}
