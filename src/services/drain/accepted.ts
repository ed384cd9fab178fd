import { formatServerAddress } from '../../lib/index.ts';
import { plural } from '../../lib/text/index.ts';
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import { unlessDenied } from '../process/holders.ts';
import { workersOf } from '../process/tree.ts';
import type { FileChange, NewContent } from '../types.ts';
import { WorkerHistory } from './history.ts';
import type { Targets } from './targets.ts';
import type { Accepted, DrainState, WorkerReports, Workers } from './types.ts';
import { ACTIVE_MS, countUnpaired, type Reading } from './unpaired.ts';

/** Bounds the drains for which it is remembered whether some workers route to their servers. */
const MAX_DRAINS = 256;

/** By worker, the inodes of its sockets. */
type HeldSockets = ReadonlyMap<ProcessInfo, ReadonlySet<number>>;

export interface AcceptedQuery {
  readonly name: string;
  readonly targets: Targets;
  /** All processes of the service, and those of them that have the current files. */
  readonly processes: readonly ProcessInfo[];
  readonly current: readonly ProcessInfo[];
  readonly reports: WorkerReports | undefined;
  /** See `Workers.routesWith`. */
  routesWith(files: readonly NewContent[]): Promise<boolean>;
}

/** Finds the requests that a load balancer has accepted, and may still pass on to some servers. */
export class AcceptedRequests {
  readonly #os: Pick<OperatingSystem, 'processes' | 'sockets' | 'clock'>;
  readonly #history = new WorkerHistory();
  /** By the files of some workers and the peers of a drain, whether those files route to the peers. */
  readonly #routes = new WeakMap<readonly NewContent[], Map<string, boolean>>();

  constructor(os: Pick<OperatingSystem, 'processes' | 'sockets' | 'clock'>) {
    this.#os = os;
  }

  /**
   * Called before the service loads changed files. `isReload` says that its workers are going to be replaced while they
   * have the previous versions. Never rejects: a worker of which nothing is known counts for every drain.
   */
  async beginChange(
    files: readonly FileChange[],
    main: ProcessInfo | undefined,
    workers: Pick<Workers, 'current'>,
    isReload: boolean,
  ): Promise<void> {
    if (!isReload && this.#history.isEmpty) return;
    const { processes, clock } = this.#os;
    const classify = async () => {
      const children = main === undefined ? [] : await workersOf(main, processes);
      const current = await workers.current(children);
      return { old: children.filter((child) => !current.includes(child)), replaced: isReload ? current : [] };
    };
    this.#history.begin(
      files,
      await classify().catch(() => ({ old: [], replaced: [] })),
      clock.monotonicMs(),
    );
  }

  endChange(): void {
    this.#history.end(this.#os.clock.monotonicMs());
  }

  /** `drained` says only that no such request is left. */
  async observe(query: AcceptedQuery): Promise<DrainState> {
    const { name, current, reports } = query;
    const found = new Map<ProcessInfo, Accepted>();
    const unreported: ProcessInfo[] = [];
    for (const worker of query.processes) {
      const isOld = current.every(({ pid }) => pid !== worker.pid);
      if (isOld && !(await this.#mayRoute(worker, query))) continue;
      const accepted = await reports?.accepted(worker, isOld);
      if (accepted !== undefined) found.set(worker, accepted);
      else if (isOld) unreported.push(worker);
    }

    const held = await this.#socketsOf(unreported);
    for (const [worker, accepted] of await this.#judgeBySockets(held)) found.set(worker, accepted);

    const requests = [...found.values()].reduce((sum, accepted) => sum + accepted.requests, 0);
    if (requests > 0) {
      const reason = `${name} has ${plural(requests, 'request')} that it hasn't passed on yet`;
      return { state: 'pending', reason, connections: requests };
    }
    if ([...found].some(([worker, { hasClients }]) => hasClients && this.#isJustReplaced(worker)))
      return { state: 'pending', reason: `${name} may still get requests from the clients of an old worker` };
    if (held.size === unreported.length) return { state: 'drained' };
    return {
      state: 'drained',
      reason: `confetd may not see what ${name}'s old workers haven't passed on yet`,
    };
  }

  async #mayRoute(worker: ProcessInfo, query: AcceptedQuery): Promise<boolean> {
    const files = this.#history.of(worker)?.files;
    if (files === undefined) return true;
    const known = this.#routes.getOrInsertComputed(files, () => new Map());
    const key = query.targets.peers.map(formatServerAddress).join();
    const routes = known.get(key) ?? (await query.routesWith(files).catch(() => true));
    if (known.size >= MAX_DRAINS) known.clear();
    known.set(key, routes);
    return routes;
  }

  /** Leaves out the workers whose descriptors confetd has no permission to see. */
  async #socketsOf(workers: readonly ProcessInfo[]): Promise<HeldSockets> {
    const held = new Map<ProcessInfo, ReadonlySet<number>>();
    for (const worker of workers) {
      const inodes = await this.#os.sockets.heldBy(worker.pid).catch(unlessDenied);
      if (inodes !== undefined) held.set(worker, inodes);
    }
    return held;
  }

  async #judgeBySockets(held: HeldSockets): Promise<ReadonlyMap<ProcessInfo, Accepted>> {
    const { sockets, clock } = this.#os;
    const pids = [...held.keys()].map(({ pid }) => pid);
    const all = new Set([...held.values()].flatMap((inodes) => [...inodes]));
    const read = async () => ({
      atMs: clock.monotonicMs(),
      connections: await sockets.traffic(pids, all, clock),
    });
    const [first, second] = [await read(), await read()];
    const found = new Map<ProcessInfo, Accepted>();
    for (const [worker, inodes] of held) {
      await clock.yield();
      const own = ({ connections, atMs }: Reading): Reading => ({
        connections: new Map([...connections].filter(([inode]) => inodes.has(inode))),
        atMs,
      });
      const readings = [own(first), own(second)] as const;
      found.set(worker, {
        requests: countUnpaired(readings, this.#history.of(worker)?.replacedFromMs),
        hasClients: [...readings[1].connections.values()].some(({ isInbound }) => isInbound),
      });
    }
    return found;
  }

  /** Clients of HTTP/2 go on sending requests until they have got the worker's GOAWAY. */
  #isJustReplaced(worker: ProcessInfo): boolean {
    const generation = this.#history.of(worker);
    const nowMs = this.#os.clock.monotonicMs();
    return generation !== undefined && nowMs - (generation.replacedByMs ?? nowMs) < ACTIVE_MS;
  }
}
