// What HAProxy's workers say about their streams and connections, for a drain.

import { runInSlices, SliceBudget, type Sliced } from '../../../../lib/index.ts';
import { withDeadline } from '../../../../lib/io/index.ts';
import type { Targets } from '../../../drain/targets.ts';
import type { Accepted, WorkerReports } from '../../../drain/types.ts';
import type { OperatingSystem, ProcessInfo } from '../../../os/operating-system.ts';
import { type CommandSocket, parseServerStates, type RunningServer } from './command-socket.ts';
import { lacksSocket } from './connection.ts';
import { parseStream } from './streams.ts';

/** A worker that exits may never answer, so each is first asked for something short. */
const GREETING_TIMEOUT_MS = 1_000;
const LIST_TIMEOUT_MS = 5_000;
const LINES_PER_SLICE = 1_000;
const NO_BACKEND = '<NONE>';

export interface Activity {
  /** The local ports of the connections to servers that no stream uses: pooled ones, and health checks. */
  readonly idlePorts: ReadonlySet<number>;
  /** By `BACKEND`, and again by `BACKEND/SERVER`, the streams that have no connection to a server yet. */
  readonly waiting: ReadonlyMap<string, number>;
  /** The streams without a backend, and the clients without a stream that may still begin one. */
  readonly undecided: number;
  readonly hasClients: boolean;
}

export interface ReportSource {
  connect(signal: AbortSignal): Promise<CommandSocket>;
  /** Whether any server of the current files has a limit of connections. */
  canQueue(): Promise<boolean>;
}

/**
 * Asks each worker when that is first needed. HAProxy's counters would be cheaper, but belong to the name of a server,
 * and so stay behind when an address moves to another name.
 */
export class SocketReports implements WorkerReports {
  readonly #source: ReportSource;
  readonly #targets: Targets;
  readonly #os: Pick<OperatingSystem, 'processes' | 'clock'>;
  readonly #signal: AbortSignal;
  #socket: Promise<CommandSocket> | undefined;
  readonly #workers = new Map<number, Promise<CommandSocket | undefined>>();
  readonly #activities = new Map<number, Promise<Activity | undefined>>();

  constructor(
    source: ReportSource,
    targets: Targets,
    os: Pick<OperatingSystem, 'processes' | 'clock'>,
    signal: AbortSignal,
  ) {
    this.#source = source;
    this.#targets = targets;
    this.#os = os;
    this.#signal = signal;
  }

  async idlePorts({ pid }: ProcessInfo): Promise<ReadonlySet<number> | undefined> {
    return (await this.#activity(pid))?.idlePorts;
  }

  async accepted({ pid }: ProcessInfo, isOld: boolean): Promise<Accepted | undefined> {
    const accepted = await this.#accepted(pid, isOld);
    if (accepted !== undefined || isOld) return accepted;
    // Without a socket, each change is a reload, which leaves the queues to an old worker.
    const isWithoutSocket = await this.#socket?.then(() => false, lacksSocket);
    if (isWithoutSocket === true || !(await this.#source.canQueue())) return undefined;
    throw new Error("its worker hasn't listed its requests, so some may still be queued for the server");
  }

  async #accepted(pid: number, isOld: boolean): Promise<Accepted | undefined> {
    const servers = await this.#list(pid, ['show servers state'], parseServerStates);
    if (servers === undefined) return undefined;
    const backends = new Set<string>();
    const retired: RunningServer[] = [];
    const budget = new SliceBudget(LINES_PER_SLICE);
    for (const server of servers) {
      const { backend, address, port, weight, disabled, isDrained } = server;
      if (budget.consume(1)) await this.#os.clock.yield();
      if (address === '-' || !(await this.#targets.includes({ host: address, port }))) continue;
      // In an old worker, persistence may still lead to a server without weight.
      if (disabled || (!isOld && (weight === 0 || isDrained))) retired.push(server);
      else backends.add(backend);
    }
    // A server that gets no new requests still serves its own queue, even in maintenance.
    const queues = [
      ...backends,
      ...retired
        .filter(({ backend }) => !backends.has(backend))
        .map(({ backend, name }) => `${backend}/${name}`),
    ];
    if (queues.length === 0) return { requests: 0, hasClients: false };
    const activity = await this.#activity(pid);
    if (activity === undefined) return undefined;
    const waiting = queues.reduce((sum, name) => sum + (activity.waiting.get(name) ?? 0), 0);
    if (backends.size === 0) return { requests: waiting, hasClients: false };
    // The current worker no longer selects these backends.
    return { requests: waiting + (isOld ? activity.undecided : 0), hasClients: activity.hasClients };
  }

  #activity(pid: number): Promise<Activity | undefined> {
    // In this order, a stream that begins in between is seen as a client without one.
    return this.#activities.getOrInsertComputed(pid, () =>
      this.#list(pid, ['show sess', 'show fd'], parseActivity),
    );
  }

  /** Undefined if the worker doesn't answer, or if its response is too long or incomplete. */
  async #list<T>(pid: number, commands: readonly string[], parse: (text: string) => Sliced<T>) {
    const { clock } = this.#os;
    const found = this.#workers.getOrInsertComputed(pid, () => this.#findWorker(pid).catch(() => undefined));
    const socket = await found;
    if (socket === undefined) return undefined;
    try {
      const words = [...commands, 'show info'].map((command) => command.split(' '));
      const text = await withDeadline(clock, LIST_TIMEOUT_MS, this.#signal, (end) => socket.send(words, end));
      // The last response shows that the others are complete.
      const end = text.lastIndexOf('\nName: ');
      return end < 0 ? undefined : await runInSlices(parse(text.slice(0, end)), clock);
    } catch {
      return undefined;
    }
  }

  async #findWorker(pid: number): Promise<CommandSocket | undefined> {
    const { clock, processes } = this.#os;
    const ownPid = (await processes.namespacePids(pid)).at(-1) ?? pid;
    return withDeadline(clock, GREETING_TIMEOUT_MS, this.#signal, async (deadline) => {
      this.#socket ??= this.#source.connect(deadline);
      const socket = (await this.#socket).toWorker(ownPid);
      return (await socket.run(['show info'], deadline)).includes(`\nPid: ${ownPid}\n`) ? socket : undefined;
    });
  }
}

/** Parses the responses to `show sess` and `show fd`. Throws if the socket's level or the version doesn't have them. */
export function* parseActivity(text: string): Sliced<Activity> {
  const used = new Set<string>();
  const [idle, busy] = [new Set<number>(), new Set<number>()];
  const waiting = new Map<string, number>();
  let [undecided, hasClients] = [0, false];
  const budget = new SliceBudget(LINES_PER_SLICE);
  for (const [line] of text.matchAll(/.+/g)) {
    if (budget.consume(1)) yield;
    if (line.startsWith('0x')) {
      const { backend, server, descriptors, isWaiting } = parseStream(line);
      for (const descriptor of descriptors) used.add(descriptor);
      if (!isWaiting) continue;
      if (backend === NO_BACKEND) undecided++;
      else
        for (const name of [backend, `${backend}/${server}`]) waiting.set(name, (waiting.get(name) ?? 0) + 1);
      continue;
    }
    const [, fd = '', side] = /^ *(\d+) : .* back=([01]) /.exec(line) ?? [];
    if (side === '1') {
      const [, port] = / lport=(\d+) /.exec(line) ?? [];
      if (port !== undefined) (used.has(fd) ? busy : idle).add(Number(port));
    } else if (side === '0' && !line.includes(' fe=GLOBAL ')) {
      hasClients = true;
      // A client of HTTP/2 that has been sent a GOAWAY with a last stream begins no other.
      if (!used.has(fd) && !/ \.lastid=\d/.test(line)) undecided++;
    }
  }
  // The list of streams has at least that of this command.
  if (used.size === 0) throw new Error('unexpected response from HAProxy');
  // Connections to different servers can have the same local port.
  for (const port of busy) idle.delete(port);
  return { idlePorts: idle, waiting, undecided, hasClients };
}
