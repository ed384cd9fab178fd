/**
 * Finds the processes that hold listening sockets on the addresses of a service. A change is in effect only when all of
 * them have it: see "Three rules of evidence" in docs/explanation/reloads.md.
 *
 * Only TCP counts. /proc shows a UDP socket of a server like one that waits for an answer, and old workers keep theirs for
 * open QUIC connections.
 */
import { isIPv6 } from 'node:net';
import { groupBy, systemCode } from '../../lib/index.ts';
import type { ListeningSocket, OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import type { ServiceSpec } from '../types.ts';
import { isWorker, runsProgram } from './search.ts';
import { ifAlive, type ProcessId, processKey, workersOf } from './tree.ts';

/** Processes that accept connections for a service, and aren't known to have its files. */
export interface StaleHolders {
  /** Identifies the first of them. */
  readonly id: string;
  /** A sentence that names that process. */
  readonly description: string;
  /** The workers of the service, or of its old master, among them. Empty if the processes belong to something else. */
  readonly oldWorkers: readonly ProcessInfo[];
}

/** A listening socket, and who has it open. `processes` is empty if confetd can see none of them. */
export interface HeldListener {
  readonly port: number;
  readonly processes: readonly ProcessInfo[];
}

/**
 * Reading the descriptors of a busy worker takes long, and reading those of all processes much longer. So this class
 * remembers what it has read, and an ordinary change costs only one look at the kernel's list of listeners.
 */
export class SocketHolders {
  readonly #os: OperatingSystem;
  /** The listeners that the service had when `all` were the listeners of its network. */
  #own: { readonly main: string; readonly all: Set<number>; readonly own: Set<number> } | undefined;
  /** The old workers that were seen without a listener. A worker never opens one again. */
  #closed = new Set<string>();
  /** The last result of {@link #findOrphans}, which holds while the main process keeps its parent. */
  #orphans: { readonly of: string; readonly workers: readonly ProcessInfo[] } | undefined;
  /** By inode, the holders of the listeners that were last searched for. */
  #searched = new Map<number, readonly ProcessInfo[]>();

  constructor(os: OperatingSystem) {
    this.#os = os;
  }

  /**
   * Resolves with undefined if only the main process, its current workers and systemd hold the service's sockets.
   * `replaced` are the workers that lack the change. Rejects with EACCES if the service's processes may not be examined.
   */
  async findStale(
    spec: ServiceSpec,
    known: ProcessInfo,
    replaced: readonly ProcessId[],
  ): Promise<StaleHolders | undefined> {
    // The parent changes when an old master exits.
    const main = (await ifAlive(known, this.#os.processes)) ?? known;
    const upgrade = await findOldMaster(spec, main, this.#os);
    if (upgrade !== undefined) {
      const description = `the workers of its old master process ${upgrade.master.pid} still accept connections`;
      return { id: processKey(upgrade.master), description, oldWorkers: upgrade.workers };
    }

    const listeners = await this.#listeners(main.pid);
    const oldWorkers = await this.#stillAccepting(
      spec,
      [...replaced, ...(await this.#findOrphans(main, listeners))],
      listeners,
    );
    const [first] = oldWorkers;
    if (first !== undefined) {
      const description = `its old worker process ${first.pid} still accepts connections`;
      return { id: processKey(first), description, oldWorkers };
    }

    const own = await this.#ownListeners(spec, main, replaced, listeners);
    const ownByPort = groupBy(
      listeners.filter(({ inode }) => own.has(inode)),
      ({ port }) => port,
    );
    const unexplained = listeners.filter(
      (one) => !own.has(one.inode) && ownByPort.get(one.port)?.some((ours) => takesFrom(one, ours)),
    );
    // Somebody else's reload may have started a worker just now. That one has read the files that are in place.
    const foreign = (await this.#search(spec, unexplained, main.pid)).find(
      ({ processes }) => !processes.some(({ pid, parent }) => pid === main.pid || parent === main.pid),
    );
    if (foreign === undefined) return undefined;
    const description = `${await describeHolder(foreign, this.#os)} also accepts connections on port ${foreign.port}`;
    return { id: foreign.processes.map(processKey).join(), description, oldWorkers: [] };
  }

  /** Finds who holds the listeners of confetd's own network that `matches` selects. Those of systemd are left out. */
  async findHolders(
    spec: ServiceSpec,
    matches: (listener: ListeningSocket) => boolean,
  ): Promise<readonly HeldListener[]> {
    return this.#search(spec, (await this.#listeners(undefined)).filter(matches), undefined);
  }

  async #listeners(pid: number | undefined): Promise<readonly ListeningSocket[]> {
    return (await this.#os.sockets.listeners(pid, 'tcp')).filter(({ protocol }) => protocol === 'tcp');
  }

  /**
   * Finds the workers that a killed old master has left on the sockets of `main`. They are in its process group, which it has
   * inherited in the upgrade. A master that has started by itself as a daemon leads its group, and needs no search.
   */
  async #findOrphans(
    main: ProcessInfo,
    listeners: readonly ListeningSocket[],
  ): Promise<readonly ProcessInfo[]> {
    const { processes, sockets } = this.#os;
    const key = `${processKey(main)} ${main.parent}`;
    if (main.group === main.pid) return [];
    if (this.#orphans?.of === key) return this.#orphans.workers;
    const relatives = (await processes.all()).filter(
      ({ pid, parent, group, program }) =>
        group === main.group &&
        program === main.program &&
        ![pid, parent].includes(main.pid) &&
        pid !== main.parent,
    );
    const own = relatives.length === 0 ? undefined : await sockets.heldBy(main.pid);
    const workers: ProcessInfo[] = [];
    for (const relative of relatives) {
      const held = await sockets.heldBy(relative.pid);
      if (listeners.some(({ inode }) => own?.has(inode) && held.has(inode))) workers.push(relative);
    }
    this.#orphans = { of: key, workers };
    return workers;
  }

  async #stillAccepting(
    spec: ServiceSpec,
    workers: readonly ProcessId[],
    listeners: readonly ListeningSocket[],
  ): Promise<readonly ProcessInfo[]> {
    const { processes, sockets } = this.#os;
    const accepts = async ({ pid }: ProcessInfo): Promise<boolean> => {
      // A worker that has a title changes it when it closes its listeners.
      if (spec.proof.type === 'workers') return isWorker(spec, await processes.commandLine(pid));
      const held = await sockets.heldBy(pid);
      return listeners.some(({ inode }) => held.has(inode));
    };
    const accepting: ProcessInfo[] = [];
    const closed = new Set<string>();
    for (const worker of workers) {
      const key = processKey(worker);
      const alive = this.#closed.has(key) ? undefined : await ifAlive(worker, processes);
      if (alive !== undefined && (await accepts(alive))) accepting.push(alive);
      else closed.add(key);
    }
    this.#closed = closed;
    return accepting;
  }

  /** The inodes of the listeners that the service has with its current files. */
  async #ownListeners(
    spec: ServiceSpec,
    main: ProcessInfo,
    replaced: readonly ProcessId[],
    listeners: readonly ListeningSocket[],
  ): Promise<ReadonlySet<number>> {
    const { processes, sockets } = this.#os;
    const all = listeners.map(({ inode }) => inode);
    const known = this.#own;
    if (known?.main === processKey(main) && all.every((inode) => known.all.has(inode))) return known.own;
    const old = new Set(replaced.map(processKey));
    // Workers with a title inherit all listeners from their master. There can be many, each with many descriptors.
    const workers = spec.proof.type === 'workers' ? [] : await workersOf(main, processes);
    const own = new Set<number>();
    for (const { pid } of [main, ...workers.filter((worker) => !old.has(processKey(worker)))]) {
      const held = await sockets.heldBy(pid);
      for (const inode of all) if (held.has(inode)) own.add(inode);
    }
    this.#own = { main: processKey(main), all: new Set(all), own };
    return own;
  }

  /** Finds the holders of listeners in the network of a process. Leaves out those of systemd, and those closed meanwhile. */
  async #search(
    spec: ServiceSpec,
    listeners: readonly ListeningSocket[],
    pid: number | undefined,
  ): Promise<readonly HeldListener[]> {
    if (listeners.length === 0) return [];
    const { processes } = this.#os;
    const found = new Map<number, readonly ProcessInfo[]>();
    for (const { inode } of listeners) {
      const known = this.#searched.get(inode);
      const alive = await Promise.all((known ?? []).map((holder) => ifAlive(holder, processes)));
      if (known !== undefined && !alive.includes(undefined)) found.set(inode, known);
    }
    const missing = listeners.map(({ inode }) => inode).filter((inode) => !found.has(inode));
    for (const [inode, holders] of await searchProcesses(spec, missing, this.#os)) found.set(inode, holders);
    this.#searched = found;

    const open = new Set((await this.#listeners(pid)).map(({ inode }) => inode));
    const hasSystemd = await this.#os.hasSystemd();
    return listeners.flatMap(({ inode, port }) => {
      const holders = found.get(inode) ?? [];
      const others = holders.filter((holder) => !hasSystemd || holder.pid !== 1);
      const isSystemds = holders.length > 0 && others.length === 0;
      return open.has(inode) && !isSystemds ? [{ port, processes: others }] : [];
    });
  }
}

/**
 * Finds the master that has started `main` for an upgrade of the binary, if its workers still accept connections. They do
 * until it is told to stop them, and again if the upgrade is abandoned.
 */
export async function findOldMaster(
  spec: ServiceSpec,
  main: ProcessInfo,
  { processes }: Pick<OperatingSystem, 'processes'>,
): Promise<{ readonly master: ProcessInfo; readonly workers: readonly ProcessInfo[] } | undefined> {
  const master = await processes.find(main.parent);
  if (master?.program !== main.program) return undefined;
  const workers: ProcessInfo[] = [];
  for (const child of await workersOf(master, processes))
    if (isWorker(spec, await processes.commandLine(child.pid))) workers.push(child);
  return workers.length === 0 ? undefined : { master, workers };
}

/** Such as `haproxy (process 124, started by process 123)`. It is the master that an operator has to stop. */
export async function describeHolder(
  { processes: [holder] }: HeldListener,
  os: OperatingSystem,
): Promise<string> {
  if (holder === undefined) return "a process that confetd can't see";
  const parent = await os.processes.find(holder.parent);
  const master = parent?.program === holder.program ? `, started by process ${parent.pid}` : '';
  return `${holder.program} (process ${holder.pid}${master})`;
}

/** Whether a listener gets connections that `ours` would get without it. The kernel prefers a specific address, and IPv4 to `::`. */
function takesFrom({ address }: ListeningSocket, ours: ListeningSocket): boolean {
  if (ours.address === '::') return isIPv6(address) || ours.isIpv6Only === false;
  return address === ours.address || (ours.address === '0.0.0.0' && !isIPv6(address));
}

/** By inode, the processes that hold some sockets, oldest first. The service's own program is the likeliest, and is tried first. */
async function searchProcesses(
  spec: ServiceSpec,
  inodes: readonly number[],
  { processes, sockets }: OperatingSystem,
): Promise<ReadonlyMap<number, readonly ProcessInfo[]>> {
  const found = new Map(inodes.map((inode) => [inode, [] as ProcessInfo[]]));
  const all = inodes.length === 0 ? [] : (await processes.all()).toSorted((a, b) => a.started - b.started);
  for (const isOwnProgram of [true, false]) {
    if ([...found.values()].every((holders) => holders.length > 0)) break;
    for (const candidate of all.filter((info) => runsProgram(spec, info) === isOwnProgram)) {
      const held = await sockets.heldBy(candidate.pid).catch(unlessDenied);
      for (const [inode, holders] of found) if (held?.has(inode)) holders.push(candidate);
    }
  }
  return found;
}

/** Rethrows an error, unless it says that confetd may not examine a process. */
export function unlessDenied(error: unknown): undefined {
  if (systemCode(error) !== 'EACCES' && systemCode(error) !== 'EPERM') throw error;
}
