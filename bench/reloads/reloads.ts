import { messageOf } from '../../src/lib/errors.js';
import { format } from '../report.js';
import type { Bench } from '../runner.js';
import { programVersion } from '../servers.js';
import { type BadChangeResult, tryBadChanges } from './bad-changes.js';
import { changeServers, type Pace, type ReloadResult } from './changes.js';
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
/** Frequent enough that every worker gets one. */
const LONG_REQUESTS: Pace['slow'] = { everyMs: 200, lastsMs: 600_000 };

/** Replaces servers of HAProxy and nginx under load, with confetd, confd and consul-template. */
export async function reloads(bench: Bench): Promise<void> {
  const all = [...programs(), debouncedConsulTemplate()];
  for (const kind of SERVICES) await compare(bench, all, kind, bench.quick ? QUICK : FULL);
}

/** Replaces servers of nginx while no old worker can exit. */
export function longRequests(bench: Bench): Promise<void> {
  return compare(bench, confetdAndConfd(), nginx, { ...(bench.quick ? QUICK : FULL), slow: LONG_REQUESTS });
}

/** Changes a large map and renews a certificate of HAProxy under load, with confetd and confd. */
export async function mapsAndCertificates(bench: Bench): Promise<void> {
  const pace = bench.quick ? QUICK : FULL;
  const rows: string[][] = [];
  for (const program of confetdAndConfd()) {
    const result = await attempt(bench, program, haproxy, () => changeDataFiles(program, pace));
    const cells = result && [
      formatFailures(result),
      String(result.reloads),
      ...[result.map, result.certificate].flatMap(({ p50Ms, maxMs }) => [
        `${format(p50Ms)} ms`,
        `${format(maxMs)} ms`,
      ]),
    ];
    rows.push([program.name, ...(cells ?? ['not measured'])]);
  }
  const header = [
    `HAProxy ${programVersion(haproxy.program, '-v')}, ${pace.changes} changes of ${format(MAP_LINES)} lines, ${pace.changes / RENEWAL_EVERY} renewals`,
    'failed requests',
    'reloads',
    'map in force, median',
    'slowest',
    'certificate in force, median',
    'slowest',
  ];
  bench.report.addTable({ header, rows });
}

async function compare(bench: Bench, all: readonly Program[], kind: ServiceKind, pace: Pace): Promise<void> {
  const rows: string[][] = [];
  for (const program of all) {
    if (!bench.wants({ name: `${kind.name}, ${program.name}` })) continue;
    const result = await attempt(bench, program, kind, () => changeServers(program, kind, pace));
    rows.push([program.name, ...(result === undefined ? ['not measured'] : formatReloadResult(result))]);
  }
  const header = [
    `${kind.name} ${programVersion(kind.program, '-v')}, ${pace.changes} changes`,
    'failed requests',
    'reloads',
    'worker processes at once',
    'their memory',
    'new server in use, median',
    'p99',
  ];
  if (rows.length > 0) bench.report.addTable({ header, rows });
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

function formatFailures({ requests, failures }: Pick<ReloadResult, 'requests' | 'failures'>): string {
  const kinds = new Map<string, number>();
  for (const failure of failures) {
    const kind = failure.replace(/ 127\.0\.0\.1.*|\s+$/g, '') || 'no response';
    kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
  }
  const details = [...kinds].map(([kind, count]) => `${count} × ${kind}`).join(', ');
  return `${failures.length} of ${format(requests)}${details === '' ? '' : ` (${details})`}`;
}

function formatReloadResult(result: ReloadResult): string[] {
  const { reloads, workers, workerBytes, p50Ms, p99Ms } = result;
  return [
    formatFailures(result),
    String(reloads),
    String(workers),
    `${format(workerBytes / 2 ** 20)} MiB`,
    `${format(p50Ms)} ms`,
    `${format(p99Ms)} ms`,
  ];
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
