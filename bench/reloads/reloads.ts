import { messageOf } from '../../src/lib/errors.js';
import { format } from '../report.js';
import type { Bench } from '../runner.js';
import { programVersion } from '../servers.js';
import { type BadChangeResult, tryBadChanges } from './bad-changes.js';
import { changeServers, type Pace, type ReloadResult } from './changes.js';
import { debouncedConsulTemplate, type Program, programs } from './programs.js';
import { SERVICES, type ServiceKind } from './services.js';

const FULL: Pace = { changes: 100, everyMs: 600, requestsPerSecond: 500 };
const QUICK: Pace = { changes: 10, everyMs: 600, requestsPerSecond: 50 };

/** Replaces servers of HAProxy and nginx under load, with confetd, confd and consul-template. */
export async function reloads(bench: Bench): Promise<void> {
  const all = [...programs(), debouncedConsulTemplate()];
  const pace = bench.quick ? QUICK : FULL;
  for (const kind of SERVICES) {
    const rows: string[][] = [];
    for (const program of all) {
      const result = await attempt(bench, program, kind, () => changeServers(program, kind, pace));
      rows.push([program.name, ...(result === undefined ? ['not measured'] : formatReloadResult(result))]);
    }
    const header = [
      `${kind.name} ${programVersion(kind.program, '-v')}, ${pace.changes} changes`,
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
    const resultsByProgram: (readonly BadChangeResult[] | undefined)[] = [];
    for (const program of all)
      resultsByProgram.push(await attempt(bench, program, kind, () => tryBadChanges(program, kind)));
    for (const [at, change] of Object.keys(kind.badChanges(0)).entries())
      rows.push([
        `${kind.name} ${programVersion(kind.program, '-v')}: ${change}`,
        ...resultsByProgram.map((results) => formatBadChangeResult(results?.[at])),
      ]);
  }
  bench.report.addTable({ header: ['', ...all.map(({ name }) => name)], rows });
}

async function attempt<T>(
  bench: Bench,
  program: Program,
  kind: ServiceKind,
  run: () => Promise<T>,
): Promise<T | undefined> {
  process.stderr.write(`reloads: ${kind.name}, ${program.name}\n`);
  try {
    return await run();
  } catch (error) {
    bench.report.failed(kind.name, program.name, messageOf(error));
    return undefined;
  }
}

function formatReloadResult({ requests, failures, reloads, workers, p50Ms, p99Ms }: ReloadResult): string[] {
  const kinds = new Map<string, number>();
  for (const failure of failures) {
    const kind = failure.replace(/ 127\.0\.0\.1.*|\s+$/g, '') || 'no response';
    kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
  }
  const details = [...kinds].map(([kind, count]) => `${count} × ${kind}`).join(', ');
  const failed = `${failures.length} of ${format(requests)}${details === '' ? '' : ` (${details})`}`;
  return [failed, String(reloads), String(workers), `${format(p50Ms)} ms`, `${format(p99Ms)} ms`];
}

/** Lists only the problems, in bold. */
function formatBadChangeResult(result: BadChangeResult | undefined): string {
  if (result === undefined) return 'not measured';
  const { failedSeconds, restarts, reported, exited } = result;
  const problems = [
    ...(failedSeconds > 0 ? [`requests fail for ${failedSeconds.toFixed(1)} s`] : []),
    ...(restarts ? [] : ['can’t start again']),
    ...(reported ? [] : ['no error logged']),
    ...(exited ? ['the program exits'] : []),
  ];
  return problems.length > 0 ? `**${problems.join('; ')}**` : 'not affected, error logged';
}
