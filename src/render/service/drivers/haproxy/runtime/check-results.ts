import { runInSlices, SliceBudget, type Sliced } from '../../../../../lib/index.js';
import type { Clock } from '../../../../../lib/io/index.js';
import type { CommandSocket } from './command-socket.js';

/** A row has about 200 fields. */
const ROWS_PER_SLICE = 100;
/** A field of CSV. The text of a check's result is in quotes if it has a comma. */
const FIELD = /("(?:[^"]|"")*"|[^,]*),/g;

/** What the running process knows about the health of a server. */
export interface CheckResult {
  /** Such as `UP`, `DOWN 1/2` or `MAINT`. With `UP 1/3`, one failed check would take the server down. */
  readonly status: string;
  /** Of the last check that has ended. `description` is in HAProxy's own words, and never quotes the server's response. */
  readonly outcome: 'none' | 'passed' | 'failed';
  readonly description: string;
  readonly durationMs: number;
  readonly isCheckRunning: boolean;
  /** The `BACKEND/SERVER` whose checks count for this server; '' if it has its own. */
  readonly tracked: string;
}

/** The results for the servers of a backend, by `BACKEND/SERVER`. */
export async function readCheckResults(
  socket: Pick<CommandSocket, 'run'>,
  backend: string,
  clock: Clock,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, CheckResult>> {
  // Given a name, `show stat` would select a frontend of the same name.
  const states = await socket.run([`show servers state ${backend}`], signal);
  if (states.startsWith("Can't find backend")) return new Map();
  if (!/^# /m.test(states)) throw new Error('unexpected response from HAProxy');
  const backendIds = states.match(/^\d+(?= )/gm) ?? [];
  if (backendIds.length === 0) return new Map();
  // The type 4 selects servers, and the ID -1 all of them.
  const statistics = await socket.run([`show stat ${backendIds[0]} 4 -1`], signal);
  const results = await runInSlices(parseStatistics(statistics), () => clock.yield());
  if (results.size < backendIds.length) throw new Error('incomplete response from HAProxy');
  return results;
}

function* parseStatistics(text: string): Sliced<ReadonlyMap<string, CheckResult>> {
  const [header = '', ...lines] = text.split('\n');
  const columns = header.replace('# ', '').split(',');
  const budget = new SliceBudget(ROWS_PER_SLICE);
  const results = new Map<string, CheckResult>();
  for (const line of lines) {
    if (budget.consume(1)) yield;
    const row = [...line.matchAll(FIELD)];
    const field = (name: string): string => row[columns.indexOf(name)]?.[1] ?? '';
    const check = field('check_status').replace('* ', '');
    const outcome = check.endsWith('OK') ? 'passed' : 'failed';
    results.set(`${field('pxname')}/${field('svname')}`, {
      status: field('status'),
      outcome: check === '' || check === 'INI' ? 'none' : outcome,
      description: `${field('check_desc')} (${`${check} ${field('check_code')}`.trim()})`,
      durationMs: Number(field('check_duration')),
      isCheckRunning: field('check_status').startsWith('*'),
      tracked: field('tracked'),
    });
  }
  return results;
}
