import { formatServerAddress, type ServerAddress, systemCode } from '../../../lib/index.js';
import type { Connection, Host, ProcessInfo } from '../host.js';
import { processKey } from '../process/tree.js';
import type { Routing } from './types.js';

/** Bounds the sockets of one process whose holder is remembered. */
const MAX_KNOWN = 200_000;

/** Counts the connections that processes hold to some servers. */
export class SocketCounter {
  readonly #host: Pick<Host, 'processes' | 'sockets' | 'accounts'>;
  /** By process and inode, whether it holds a socket. That doesn't change, and finding out takes a scan of its descriptors. */
  #known = new Map<string, Map<number, boolean>>();

  constructor(host: Pick<Host, 'processes' | 'sockets' | 'accounts'>) {
    this.#host = host;
  }

  async count(
    holders: readonly ProcessInfo[],
    peers: readonly ServerAddress[],
    counted: Routing['counted'],
  ): Promise<number> {
    const { processes, sockets } = this.#host;
    this.#known = new Map(holders.map(processKey).map((key) => [key, this.#known.get(key) ?? new Map()]));
    const all = await sockets.connections(
      holders.map(({ pid }) => pid),
      peers,
    );
    const countedPeers = new Set(counted?.peers.map(formatServerAddress));
    const uncounted = all.filter(({ peer }) => !countedPeers.has(peer));
    const held = new Set<number>();
    for (const holder of all.length === 0 ? [] : holders) {
      const isCounted = (await processes.namespacePids(holder.pid)).at(-1) === counted?.pid;
      for (const { inode } of await this.#heldBy(holder, isCounted ? uncounted : all)) held.add(inode);
    }
    return held.size;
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
