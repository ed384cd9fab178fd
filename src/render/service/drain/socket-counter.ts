import { formatServerAddress, type ServerAddress, systemCode } from '../../../lib/index.js';
import type { Connection, Host, ProcessInfo } from '../host.js';
import { processKey } from '../process/tree.js';
import type { Routing } from './types.js';

/** Bounds the sockets of one process whose holder is remembered. */
const MAX_KNOWN = 200_000;
/** Bounds the drains whose connections are remembered. */
const MAX_DRAINS = 256;

/** The inodes of sockets, by the PID of a process that holds them. */
type Held = ReadonlyMap<number, readonly number[]>;

/** Counts the connections that processes hold to some servers. */
export class SocketCounter {
  readonly #host: Pick<Host, 'processes' | 'sockets' | 'accounts'>;
  /** By process and inode, whether it holds a socket. That doesn't change, and finding out takes a scan of its descriptors. */
  #known = new Map<string, Map<number, boolean>>();
  /**
   * By the peers of a drain that hasn't ended, what the table of connections had when it was last read. `covered` says
   * which sockets were left out then, because the service had counters for them.
   */
  readonly #found = new Map<string, { readonly covered: string; readonly held: Held }>();

  constructor(host: Pick<Host, 'processes' | 'sockets' | 'accounts'>) {
    this.#host = host;
  }

  /**
   * Includes the requests that the service has counted. The table of a busy host can take half a second to read, so it is
   * read again only when the connections that it had are closed.
   */
  async count(
    listHolders: () => Promise<readonly ProcessInfo[]>,
    peers: readonly ServerAddress[],
    counted: Routing['counted'],
  ): Promise<number> {
    const key = peers.map(formatServerAddress).join();
    const total = (held: Held): number => (counted?.requests ?? 0) + new Set([...held.values()].flat()).size;
    const earlier = this.#found.get(key);
    const covered = JSON.stringify([counted?.pid, counted?.peers]);
    const left =
      earlier?.covered === covered ? await this.#stillHeld(earlier.held).catch(() => undefined) : undefined;
    if (left !== undefined && total(left) > 0) return total(left);

    let held = await this.#find(await listHolders(), peers, counted);
    // The kernel may skip a connection if its table changes while it is read, so one reading isn't enough for a zero.
    if (total(held) === 0 && left === undefined) held = await this.#find(await listHolders(), peers, counted);
    if (this.#found.size >= MAX_DRAINS) this.#found.clear();
    if (total(held) === 0) this.#found.delete(key);
    else this.#found.set(key, { covered, held });
    return total(held);
  }

  async #stillHeld(earlier: Held): Promise<Held> {
    const left = new Map<number, readonly number[]>();
    for (const [pid, inodes] of earlier) {
      const own = await this.#host.sockets.heldBy(pid);
      left.set(
        pid,
        inodes.filter((inode) => own.has(inode)),
      );
    }
    return left;
  }

  async #find(
    holders: readonly ProcessInfo[],
    peers: readonly ServerAddress[],
    counted: Routing['counted'],
  ): Promise<Held> {
    const { processes, sockets } = this.#host;
    this.#known = new Map(holders.map(processKey).map((key) => [key, this.#known.get(key) ?? new Map()]));
    const all = await sockets.connections(
      holders.map(({ pid }) => pid),
      peers,
    );
    const countedPeers = new Set(counted?.peers.map(formatServerAddress));
    const uncounted = all.filter(({ peer }) => !countedPeers.has(peer));
    const held = new Map<number, readonly number[]>();
    for (const holder of all.length === 0 ? [] : holders) {
      const isCounted = (await processes.namespacePids(holder.pid)).at(-1) === counted?.pid;
      const own = await this.#heldBy(holder, isCounted ? uncounted : all);
      if (own.length > 0)
        held.set(
          holder.pid,
          own.map(({ inode }) => inode),
        );
    }
    return held;
  }

  async #heldBy(holder: ProcessInfo, connections: readonly Connection[]): Promise<readonly Connection[]> {
    const { processes, sockets, accounts } = this.#host;
    const known = this.#known.get(processKey(holder)) ?? new Map<number, boolean>();
    if (known.size > MAX_KNOWN) known.clear();
    if (connections.some(({ inode }) => !known.has(inode))) {
      try {
        const own = await sockets.heldBy(holder.pid);
        for (const { inode } of connections) known.set(inode, own.has(inode));
      } catch (error) {
        if (systemCode(error) !== 'EACCES' && systemCode(error) !== 'EPERM') throw error;
        // Without permission to see its descriptors, any connection of its user may be one of them.
        const user = await processes.untrustedUid(holder.pid);
        const users = user === undefined ? [0, accounts.ownUid] : [user];
        return connections.filter(({ uid }) => users.includes(uid));
      }
    }
    return connections.filter(({ inode }) => known.get(inode));
  }
}
