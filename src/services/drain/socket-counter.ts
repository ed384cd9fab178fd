import { formatServerAddress, type ServerAddress } from '../../lib/index.ts';
import type { OperatingSystem, ProcessInfo, TcpConnection } from '../os/operating-system.ts';
import { unlessDenied } from '../process/holders.ts';
import { processKey } from '../process/tree.ts';
import type { WorkerReports } from './types.ts';

/** Bounds the sockets of one process whose holder is remembered. */
const MAX_KNOWN = 200_000;
/** Bounds the drains whose connections are remembered. */
const MAX_DRAINS = 256;

/** Connections, by a process that holds them, or that may hold them if its descriptors can't be seen. */
type Held = ReadonlyMap<ProcessInfo, readonly TcpConnection[]>;

/** Counts the connections that processes hold to some servers. */
export class SocketCounter {
  readonly #os: Pick<OperatingSystem, 'processes' | 'sockets' | 'accounts'>;
  /** By process and inode, whether it holds a socket. That doesn't change, and finding out takes a scan of its descriptors. */
  #known = new Map<string, Map<number, boolean>>();
  /** By the peers of a drain that hasn't ended, what the table of connections had when it was last read. */
  readonly #found = new Map<string, Held>();

  constructor(os: Pick<OperatingSystem, 'processes' | 'sockets' | 'accounts'>) {
    this.#os = os;
  }

  /**
   * Leaves out the connections that their worker reports as idle. The table of a busy host can take half a second to
   * read, so it is read again only when the connections that it had are closed or idle.
   */
  async count(
    listHolders: () => Promise<readonly ProcessInfo[]>,
    peers: readonly ServerAddress[],
    reports: WorkerReports | undefined,
  ): Promise<number> {
    const key = peers.map(formatServerAddress).join();
    const earlier = this.#found.get(key);
    const left = earlier && (await this.#stillHeld(earlier).catch(() => undefined));
    let busy = left === undefined ? 0 : await countBusy(left, reports);
    // The kernel may skip a connection if its table changes while it is read, so one reading isn't enough for a zero.
    for (let readings = left === undefined ? 2 : 1; busy === 0 && readings > 0; readings--) {
      const held = await this.#find(await listHolders(), peers);
      busy = await countBusy(held, reports);
      if (this.#found.size >= MAX_DRAINS) this.#found.clear();
      if (busy === 0) this.#found.delete(key);
      else this.#found.set(key, held);
    }
    return busy;
  }

  async #stillHeld(earlier: Held): Promise<Held> {
    const left = new Map<ProcessInfo, readonly TcpConnection[]>();
    for (const [holder, connections] of earlier) {
      const own = await this.#os.sockets.heldBy(holder.pid);
      const open = connections.filter(({ inode }) => own.has(inode));
      if (open.length > 0) left.set(holder, open);
    }
    return left;
  }

  async #find(holders: readonly ProcessInfo[], peers: readonly ServerAddress[]): Promise<Held> {
    this.#known = new Map(holders.map(processKey).map((key) => [key, this.#known.get(key) ?? new Map()]));
    const all = await this.#os.sockets.connections(
      holders.map(({ pid }) => pid),
      peers,
    );
    const held = new Map<ProcessInfo, readonly TcpConnection[]>();
    for (const holder of all.length === 0 ? [] : holders) {
      const own = await this.#heldBy(holder, all);
      if (own.length > 0) held.set(holder, own);
    }
    return held;
  }

  async #heldBy(
    holder: ProcessInfo,
    connections: readonly TcpConnection[],
  ): Promise<readonly TcpConnection[]> {
    const { processes, sockets, accounts } = this.#os;
    const known = this.#known.get(processKey(holder)) ?? new Map<number, boolean>();
    if (known.size > MAX_KNOWN) known.clear();
    if (connections.some(({ inode }) => !known.has(inode))) {
      try {
        const own = await sockets.heldBy(holder.pid);
        for (const { inode } of connections) known.set(inode, own.has(inode));
      } catch (error) {
        unlessDenied(error);
        // Without permission to see its descriptors, any connection of its user may be one of them.
        const user = await processes.untrustedUid(holder.pid);
        const users = user === undefined ? [0, accounts.ownUid] : [user];
        return connections.filter(({ uid }) => users.includes(uid));
      }
    }
    return connections.filter(({ inode }) => known.get(inode));
  }
}

async function countBusy(held: Held, reports: WorkerReports | undefined): Promise<number> {
  const busy = new Set([...held.values()].flat().map(({ inode }) => inode));
  for (const [holder, connections] of held) {
    const idle = await reports?.idlePorts(holder);
    for (const { inode, localPort } of connections) if (idle?.has(localPort)) busy.delete(inode);
  }
  return busy.size;
}
