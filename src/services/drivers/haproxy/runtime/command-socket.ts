import { runInSlices, SliceBudget, type Sliced } from '../../../../lib/index.ts';
import type { Clock } from '../../../../lib/io/index.ts';
import type { Sockets } from '../../../os/operating-system.ts';
import { parseVersion, type Version } from '../configuration/version.ts';

/** The parsed output of `show proc`. */
export interface ProcessList {
  /** The PID of the master, in its own PID namespace. */
  readonly master: number;
  /** Number of reloads, including those that failed. */
  readonly reloads: number;
  /** Number of failed reloads since the last successful one. */
  readonly failed: number;
  /** The workers of the last reload that hasn't failed. From 3.2 on, they may still be loading their files. */
  readonly workers: readonly number[];
  /** The workers that reloads have replaced, each with the number of reloads since its start. */
  readonly oldWorkers: readonly { readonly pid: number; readonly reloads: number }[];
  /** The version of the master process. */
  readonly version: Version;
}

/** The state of a server in the running process. */
export interface RunningServer {
  readonly backend: string;
  readonly backendId: number;
  readonly name: string;
  readonly id: number;
  readonly address: string;
  /** The host name that `address` was resolved from; `-` if there is none. */
  readonly hostName: string;
  readonly port: number;
  readonly weight: number;
  /** Whether the file or an operator has put the server into maintenance. */
  readonly disabled: boolean;
  /** Whether an operator has set it to `drain`. */
  readonly isDrained: boolean;
  /** Whether it is down, but not in any kind of maintenance. */
  readonly isStopped: boolean;
  /** `assumedUp`: HAProxy sends the server requests, but hasn't checked it yet, as just after a reload. */
  readonly health: 'up' | 'assumedUp' | 'down';
  /** Whether its health check is configured and enabled. */
  readonly isChecked: boolean;
  /** 0 if checks go to `port`. */
  readonly checkPort: number;
  /** Undefined if a state file leaves that to the configuration. */
  readonly usesSsl: boolean | undefined;
}

/** The bit of srv_admin_state that `set server … state` sets and clears, and `disabled` in the file sets too. */
export const FORCED_MAINTENANCE = 0x01;
/** Further bits of srv_admin_state, and one of srv_check_state. */
const ANY_MAINTENANCE = 0x63;
export const FORCED_DRAIN = 0x08;
const CHECK_ENABLED = 0x04;
/** The values of srv_op_state for a server that takes requests, and that of srv_check_status before the first check. */
const STARTING_OR_RUNNING = ['1', '2'];
const CHECK_INITIALIZING = '1';

const SERVERS_PER_SLICE = 1_000;

/** A request must fit into HAProxy's buffer, which has 16,384 bytes unless `tune.bufsize` is set. */
export const MAX_REQUEST_BYTES = 8_000;

/** Divides items into consecutive groups that each fit into one request. */
export function* batches<T>(items: readonly T[], bytesOf: (item: T) => number): Generator<readonly T[]> {
  let batch: T[] = [];
  let bytes = 0;
  for (const item of items) {
    const size = bytesOf(item);
    if (batch.length > 0 && bytes + size > MAX_REQUEST_BYTES) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(item);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

function escapeWord(word: string): string {
  return word.replace(/[ \t;<\\]/g, '\\$&');
}

/** Reads the list of processes. Resolves with undefined if the socket belongs to a worker, which has no such list. */
export async function processList(
  path: string,
  sockets: Pick<Sockets, 'request'>,
  signal: AbortSignal,
): Promise<ProcessList | undefined> {
  return parseProcessList(await sockets.request(path, 'show proc\n', signal));
}

export function parseProcessList(response: string): ProcessList | undefined {
  const [, master, reloads, failed = 0, version = ''] =
    /^(\d+)\s+master\s+(\d+)(?:\s+\[failed: (\d+)\])?(?: +\S+ +(\S+))?/m.exec(response) ?? [];
  if (reloads === undefined) return undefined;
  const [current = '', old = ''] = response.split('# old workers');
  const workers = [...current.matchAll(/^(\d+)\s+worker\s/gm)].map(([, pid]) => Number(pid));
  const oldWorkers = [...old.matchAll(/^(\d+)\s+worker\s+(\d+)/gm)].map(([, pid, count]) => ({
    pid: Number(pid),
    reloads: Number(count),
  }));
  return {
    master: Number(master),
    reloads: Number(reloads),
    failed: Number(failed),
    workers,
    oldWorkers,
    version: parseVersion(version),
  };
}

/** Sends commands to the worker that runs with the current configuration. */
export class CommandSocket {
  readonly #path: string;
  readonly #prefix: string;
  readonly #sockets: Pick<Sockets, 'request'>;
  readonly #clock: Clock;

  /** `worker` is how the master names the recipient. */
  constructor(
    path: string,
    owner: 'master' | 'worker',
    sockets: Pick<Sockets, 'request'>,
    clock: Clock,
    worker = '@1',
  ) {
    this.#clock = clock;
    this.#path = path;
    // The master passes all further commands of a line on to the worker.
    this.#prefix = owner === 'master' ? `${worker}; ` : '';
    this.#sockets = sockets;
  }

  /** Addresses another worker, such as an old one. A `stats socket` can't, and goes on addressing its own. */
  toWorker(pid: number): CommandSocket {
    if (this.#prefix === '') return this;
    return new CommandSocket(this.#path, 'master', this.#sockets, this.#clock, `@!${pid}`);
  }

  /**
   * Runs commands in the worker, in order, and resolves with their combined output. Rejects a command that contains a
   * separator, an escape or a payload marker: the names in it come from a rendered file, and thus from keys.
   */
  async run(commands: readonly string[], signal: AbortSignal): Promise<string> {
    if (commands.some((command) => /[;\\<\r\n]/.test(command)))
      throw new Error("a name in the file contains a character that can't be sent to HAProxy");
    const response = await this.#sockets.request(
      this.#path,
      `${this.#prefix}${commands.join('; ')}\n`,
      signal,
    );
    return response.replace(/\n+/g, '\n').trim();
  }

  /**
   * Sends commands whose words may be any text, and resolves with the response as it is. Each word reaches HAProxy as
   * one argument, and each line of the payload as data of the last command.
   */
  async send(
    commands: readonly (readonly string[])[],
    signal: AbortSignal,
    payload?: readonly string[],
  ): Promise<string> {
    // There is no escape for these, and an empty line would end the payload.
    const isUnsafe = (text: string): boolean => text === '' || /[\0\r\n]/.test(text);
    if (commands.some((words) => words.some(isUnsafe)) || payload?.some(isUnsafe))
      throw new Error("it contains a character that can't be sent to HAProxy");
    const line = commands.map((words) => words.map(escapeWord).join(' ')).join('; ');
    const end = payload === undefined ? '\n' : ` <<\n${payload.join('\n')}\n\n`;
    return this.#sockets.request(this.#path, `${this.#prefix}${line}${end}`, signal);
  }

  async version(signal: AbortSignal): Promise<Version> {
    return parseVersion(await this.run(['show version'], signal));
  }

  /** The servers of a backend by their names. */
  async servers(backend: string, signal: AbortSignal): Promise<ReadonlyMap<string, RunningServer>> {
    const servers = await this.#states(`show servers state ${backend}`, signal);
    return new Map(servers.map((server) => [server.name, server]));
  }

  allServers(signal: AbortSignal): Promise<readonly RunningServer[]> {
    return this.#states('show servers state', signal);
  }

  async #states(command: string, signal: AbortSignal): Promise<readonly RunningServer[]> {
    return runInSlices(parseServerStates(await this.run([command], signal)), this.#clock);
  }
}

/** Parses the response to `show servers state`, which is also the format of a server state file. */
export function* parseServerStates(text: string): Sliced<readonly RunningServer[]> {
  const lines = text.split('\n');
  const header = lines.find((line) => line.startsWith('# '));
  if (header === undefined) throw new Error(`unexpected response from HAProxy: ${lines[0]}`);
  const columns = new Map(header.split(' ').map((column, at) => [column, at - 1]));
  const budget = new SliceBudget(SERVERS_PER_SLICE);
  const servers: RunningServer[] = [];
  for (const line of lines) {
    if (!/^\d+ /.test(line)) continue;
    const row = line.split(' ');
    const field = (column: string): string => row[columns.get(column) ?? row.length] ?? '';
    const hasBits = (column: string, bits: number): boolean => (Number(field(column)) & bits) !== 0;
    const isChecked = hasBits('srv_check_state', CHECK_ENABLED);
    const up = isChecked && field('srv_check_status') === CHECK_INITIALIZING ? 'assumedUp' : 'up';
    servers.push({
      backend: field('be_name'),
      backendId: Number(field('be_id')),
      name: field('srv_name'),
      id: Number(field('srv_id')),
      address: field('srv_addr'),
      hostName: field('srv_fqdn'),
      port: Number(field('srv_port')),
      weight: Number(field('srv_uweight')),
      disabled: hasBits('srv_admin_state', FORCED_MAINTENANCE),
      isDrained: hasBits('srv_admin_state', FORCED_DRAIN),
      isStopped: field('srv_op_state') === '0' && !hasBits('srv_admin_state', ANY_MAINTENANCE),
      health: STARTING_OR_RUNNING.includes(field('srv_op_state')) ? up : 'down',
      isChecked,
      checkPort: Number(field('srv_check_port')),
      usesSsl: field('srv_use_ssl') === '' ? undefined : field('srv_use_ssl') === '1',
    });
    if (budget.consume(1)) yield;
  }
  return servers;
}
