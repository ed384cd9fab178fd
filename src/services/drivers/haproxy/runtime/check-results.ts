import { runInSlices, SliceBudget, type Sliced } from '../../../../lib/index.ts';
import type { Clock } from '../../../../lib/io/index.ts';
import { MAX_TRACKED } from '../configuration/changed-backends.ts';
import type { CommandSocket } from './command-socket.ts';

/** A row has about 200 fields. */
const ROWS_PER_SLICE = 100;
/** A field of CSV. The text of a check's result is in quotes if it has a comma. */
const FIELD = /("(?:[^"]|"")*"|[^,]*),/g;

/** How late HAProxy may begin a check. */
export const CHECK_DELAY_MS = 250;

/** What the running process knows about the health of a server. */
export interface CheckResult {
  /** Such as `UP`, `DOWN 1/2` or `MAINT`. With `UP 1/3`, one failed check would take the server down. */
  readonly status: string;
  /** Whether the server has weight, and is neither in maintenance nor drained. */
  readonly isInService: boolean;
  /** Whether the server has checks of its own. */
  readonly isChecked: boolean;
  /** Of the last check that has ended. `description` is in HAProxy's own words, and never quotes the server's response. */
  readonly outcome: 'none' | 'passed' | 'failed';
  readonly description: string;
  readonly durationMs: number;
  readonly isCheckRunning: boolean;
  /** Whether a check is certain to have ended in this process, going by the numbers that a server state file lacks. */
  readonly hasRun: boolean;
  /** The `BACKEND/SERVER` whose checks count for this server; '' if it has its own. */
  readonly tracked: string;
}

/** The results at one moment. Each backend is read once. */
export class CheckResults {
  readonly #backends = new Map<string, ReadonlyMap<string, CheckResult>>();
  readonly #read: (backend: string) => Promise<ReadonlyMap<string, CheckResult>>;

  constructor(socket: Pick<CommandSocket, 'run'>, clock: Clock, signal: AbortSignal) {
    this.#read = (backend) => readCheckResults(socket, backend, clock, signal);
  }

  /** By `BACKEND/SERVER`. */
  async ofBackend(backend: string): Promise<ReadonlyMap<string, CheckResult>> {
    const results = this.#backends.get(backend) ?? (await this.#read(backend));
    this.#backends.set(backend, results);
    return results;
  }

  /** The status of `BACKEND/SERVER`, with the check that counts for it, which is that of the server `checkedName`. */
  async ofServer(name: string): Promise<{ result: CheckResult | undefined; checkedName: string }> {
    const read = async (server: string) => (await this.ofBackend(server.split('/')[0] ?? '')).get(server);
    const own = await read(name);
    let [check, checkedName] = [own, name];
    for (let depth = 0; check?.tracked && depth < MAX_TRACKED; depth++) {
      checkedName = check.tracked;
      check = await read(checkedName);
    }
    return { result: own && check && { ...check, status: own.status }, checkedName };
  }
}

/** The names of the backends that have servers, of which none takes requests. */
export async function readDownBackends(
  socket: Pick<CommandSocket, 'run'>,
  clock: Clock,
  signal: AbortSignal,
): Promise<ReadonlySet<string>> {
  // The type 2 selects the rows that sum up a backend.
  const statistics = await socket.run(['show stat -1 2 -1'], signal);
  if (!statistics.startsWith('# ')) throw new Error('unexpected response from HAProxy');
  const rows = [...(await runInSlices(parseStatistics(statistics), clock))];
  return new Set(rows.flatMap(([name, { status }]) => (status === 'DOWN' ? (name.split('/')[0] ?? []) : [])));
}

async function readCheckResults(
  socket: Pick<CommandSocket, 'run'>,
  backend: string,
  clock: Clock,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, CheckResult>> {
  // Given a name, `show stat` would select a frontend of the same name (HAProxy 2.6 and 3.2).
  const states = await socket.run([`show servers state ${backend}`], signal);
  if (states.startsWith("Can't find backend")) return new Map();
  if (!/^# /m.test(states)) throw new Error('unexpected response from HAProxy');
  const backendIds = states.match(/^\d+(?= )/gm) ?? [];
  if (backendIds.length === 0) return new Map();
  // The type 4 selects servers, and the ID -1 all of them.
  const statistics = await socket.run([`show stat ${backendIds[0]} 4 -1`], signal);
  const results = await runInSlices(parseStatistics(statistics), clock);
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
    // The response's code is 0 while the next check runs.
    const code = Number(field('check_code')) || '';
    results.set(`${field('pxname')}/${field('svname')}`, {
      status: field('status'),
      isInService: !/^(?:MAINT|DRAIN)/.test(field('status')) && field('uweight') !== '0',
      isChecked: check !== '',
      outcome: check === '' || check === 'INI' ? 'none' : outcome,
      description: `${field('check_desc')} (${`${check} ${code}`.trim()})`,
      durationMs: Number(field('check_duration')),
      isCheckRunning: field('check_status').startsWith('*'),
      hasRun: ['check_code', 'check_duration', 'chkfail'].some((name) => Number(field(name)) > 0),
      tracked: field('tracked'),
    });
  }
  return results;
}
