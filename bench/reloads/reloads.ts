import type { Bench } from '../plan.js';
import { format } from '../report.js';
import { versionOf } from '../servers.js';
import { type BadOutcome, changeBadly } from './bad-changes.js';
import { changeServers, type Outcome, type SliceBudget } from './changes.js';
import { type Program, programs, waiting } from './programs.js';
import { SERVICES, type ServiceKind } from './services.js';

const FULL: SliceBudget = { changes: 100, everyMs: 600, requestsPerSecond: 500 };
const QUICK: SliceBudget = { changes: 10, everyMs: 600, requestsPerSecond: 50 };

/** Replaces servers of HAProxy and nginx under load, with confetd, confd and consul-template. */
export async function reloads(bench: Bench): Promise<void> {
  const all = [...programs(), waiting()];
  const pace = bench.quick ? QUICK : FULL;
  for (const kind of SERVICES) {
    const rows: string[][] = [];
    for (const program of all) {
      const outcome = await tried(bench, program, kind, () => changeServers(program, kind, pace));
      rows.push([program.name, ...(outcome === undefined ? ['not measured'] : cellsOf(outcome))]);
    }
    const header = [
      `${kind.name} ${versionOf(kind.program, '-v')}, ${pace.changes} changes`,
      'failed requests',
      'reloads',
      'worker processes at once',
      'new server in use, median',
      'p99',
    ];
    bench.report.addTable({ header, rows });
  }
}

/** Makes changes that HAProxy and nginx can't run with. */
export async function badChanges(bench: Bench): Promise<void> {
  const all = programs();
  const rows: string[][] = [];
  for (const kind of SERVICES) {
    const outcomes: (readonly BadOutcome[] | undefined)[] = [];
    for (const program of all)
      outcomes.push(await tried(bench, program, kind, () => changeBadly(program, kind)));
    for (const [at, change] of Object.keys(kind.bad(0)).entries())
      rows.push([
        `${kind.name} ${versionOf(kind.program, '-v')}: ${change}`,
        ...outcomes.map((one) => textOf(one?.[at])),
      ]);
  }
  bench.report.addTable({ header: ['', ...all.map(({ name }) => name)], rows });
}

async function tried<T>(
  bench: Bench,
  program: Program,
  kind: ServiceKind,
  run: () => Promise<T>,
): Promise<T | undefined> {
  process.stderr.write(`reloads: ${kind.name}, ${program.name}\n`);
  try {
    return await run();
  } catch (error) {
    bench.report.failed(kind.name, program.name, error instanceof Error ? error.message : String(error));
    return undefined;
  }
}

function cellsOf({ requests, failures, reloads, workers, p50Ms, p99Ms }: Outcome): string[] {
  const kinds = new Map<string, number>();
  for (const failure of failures) {
    const kind = failure.replace(/ 127\.0\.0\.1.*|\s+$/g, '') || 'no response';
    kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
  }
  const details = [...kinds].map(([kind, count]) => `${count} × ${kind}`).join(', ');
  const failed = `${failures.length} of ${format(requests)}${details === '' ? '' : ` (${details})`}`;
  return [failed, String(reloads), String(workers), `${format(p50Ms)} ms`, `${format(p99Ms)} ms`];
}

/** Names only what is wrong. */
function textOf(outcome: BadOutcome | undefined): string {
  if (outcome === undefined) return 'not measured';
  const { failedSeconds, restarts, reported, ended } = outcome;
  const troubles = [
    ...(failedSeconds > 0 ? [`refuses requests for ${failedSeconds.toFixed(1)} s`] : []),
    ...(restarts ? [] : ['can’t start again']),
    ...(reported ? [] : ['no error logged']),
    ...(ended ? ['the program ends'] : []),
  ];
  return troubles.length > 0 ? `**${troubles.join('; ')}**` : 'not affected, error logged';
}
