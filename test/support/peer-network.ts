import { once } from 'node:events';
import { readdirSync, readlinkSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { coalesced } from '../../src/lib/concurrency.ts';

/**
 * The state of one direction of a link. `stalled` silently delays all data until the link is healed, like packet loss
 * that TCP later repairs. `reset` resets existing and new connections.
 */
export type LinkState = 'open' | 'stalled' | 'reset';

export interface ProxyTarget {
  readonly name: string;
  readonly port: number;
}

/**
 * Injects network faults between members. It runs a TCP proxy in front of each member's peer port, whose address the
 * member advertises. The dialing member is identified by the process that owns the socket, which works only on Linux.
 */
export class PeerNetwork {
  readonly #links = new Map<string, LinkState>();
  readonly #servers: Server[] = [];
  readonly #connections = new Set<Connection>();
  readonly #memberName: (pid: number) => string | undefined;
  readonly #pids: () => readonly number[];
  #isClosed = false;

  /** `processes` returns the current names of the members by PID. */
  constructor(processes: () => ReadonlyMap<number, string>) {
    this.#pids = () => [...processes().keys()];
    this.#memberName = (pid) => processes().get(pid);
  }

  /** Starts a proxy in front of a member, and returns its port. */
  async listen(target: ProxyTarget): Promise<number> {
    const server = createServer(
      { pauseOnConnect: true, allowHalfOpen: false },
      (socket) => void this.#accept(socket, target),
    );
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    this.#servers.push(server);
    const address = server.address();
    if (address === null || typeof address === 'string') throw new Error('no port');
    return address.port;
  }

  /** Sets the state of one direction of a link. */
  set(from: string, to: string, state: LinkState): void {
    this.#links.set(`${from}>${to}`, state);
    for (const connection of [...this.#connections]) connection.update();
  }

  /** Breaks both directions of a link. */
  cut(first: string, second: string, state: Exclude<LinkState, 'open'>): void {
    this.set(first, second, state);
    this.set(second, first, state);
  }

  healAll(): void {
    this.#links.clear();
    for (const connection of [...this.#connections]) connection.update();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const connection of [...this.#connections]) connection.close();
    await Promise.all(this.#servers.map((server) => new Promise((closed) => server.close(closed))));
  }

  async #accept(socket: Socket, target: ProxyTarget): Promise<void> {
    socket.on('error', () => {});
    const pid = await findOwner(socket.remotePort ?? 0, socket.localPort ?? 0, this.#pids());
    // The dialer has already exited, or isn't a member.
    const dialer = pid === undefined ? undefined : this.#memberName(pid);
    if (dialer === undefined || this.#isClosed) {
      socket.destroy();
      return;
    }
    const state = (from: string, to: string): LinkState => this.#links.get(`${from}>${to}`) ?? 'open';
    const connection: Connection = new Connection(socket, target.port, {
      outbound: () => state(dialer, target.name),
      inbound: () => state(target.name, dialer),
      closed: () => this.#connections.delete(connection),
    });
    this.#connections.add(connection);
    connection.update();
  }
}

interface Links {
  /** From the dialer to the target. */
  readonly outbound: () => LinkState;
  readonly inbound: () => LinkState;
  readonly closed: () => void;
}

/** A proxied connection. Like a TCP handshake, it is established only when both directions are open. */
class Connection {
  readonly #client: Socket;
  readonly #port: number;
  readonly #links: Links;
  #outbound: Pipe | undefined;
  #inbound: Pipe | undefined;
  #upstream: Socket | undefined;

  constructor(client: Socket, port: number, links: Links) {
    this.#client = client;
    this.#port = port;
    this.#links = links;
    client.setNoDelay(true);
    client.on('close', () => {
      if (this.#upstream === undefined) links.closed();
    });
  }

  /** Applies the current link states. */
  update(): void {
    const [outbound, inbound] = [this.#links.outbound(), this.#links.inbound()];
    if (outbound === 'reset' || inbound === 'reset') {
      this.#client.resetAndDestroy();
      this.#upstream?.resetAndDestroy();
      this.#links.closed();
      return;
    }
    if (this.#upstream === undefined) {
      if (outbound === 'open' && inbound === 'open' && !this.#client.destroyed) this.#connect();
      return;
    }
    this.#outbound?.update();
    this.#inbound?.update();
  }

  close(): void {
    this.#client.destroy();
    this.#upstream?.destroy();
    this.#links.closed();
  }

  #connect(): void {
    const upstream = connect({ host: '127.0.0.1', port: this.#port, noDelay: true });
    this.#upstream = upstream;
    upstream.on('error', () => {});
    this.#outbound = new Pipe(this.#client, upstream, () => this.#links.outbound() === 'stalled');
    this.#inbound = new Pipe(upstream, this.#client, () => this.#links.inbound() === 'stalled');
    const onClose = (): void => {
      if (upstream.destroyed && this.#client.destroyed) this.#links.closed();
    };
    upstream.on('close', onClose);
    this.#client.on('close', onClose);
    this.update();
  }
}

/**
 * Forwards one direction of a connection unless it is stalled. Backpressure bounds its memory to the socket buffers.
 */
class Pipe {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #isStalled: () => boolean;
  #ended = false;
  #full = false;

  constructor(from: Socket, to: Socket, isStalled: () => boolean) {
    this.#from = from;
    this.#to = to;
    this.#isStalled = isStalled;
    from.on('data', (bytes: Buffer) => {
      if (to.destroyed) return;
      this.#full = !to.write(bytes);
      if (this.#full) from.pause();
    });
    to.on('drain', () => {
      this.#full = false;
      this.update();
    });
    from.on('close', () => {
      this.#ended = true;
      this.update();
    });
  }

  update(): void {
    if (this.#isStalled()) this.#from.pause();
    // Flush pending data before closing.
    else if (this.#ended) this.#to.destroySoon();
    else if (!this.#full) this.#from.resume();
  }
}

/** Finds which of the processes owns the loopback connection from `localPort` to `remotePort`, if any. */
async function findOwner(
  localPort: number,
  remotePort: number,
  pids: readonly number[],
): Promise<number | undefined> {
  const address = (port: number): string => `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const mapped = (port: number): string => `0000000000000000FFFF0000${address(port)}`;
  const inode =
    (await findInode(IPV4_SOCKETS, address(localPort), address(remotePort))) ??
    (await findInode(IPV6_SOCKETS, mapped(localPort), mapped(remotePort)));
  return pids.find((pid) => inode !== undefined && ownsSocket(pid, `socket:[${inode}]`));
}

/** One of the kernel's lists of TCP sockets, as it was last read. */
interface SocketTable {
  readonly path: string;
  text: string;
}

const IPV4_SOCKETS: SocketTable = { path: '/proc/net/tcp', text: '' };
const IPV6_SOCKETS: SocketTable = { path: '/proc/net/tcp6', text: '' };

/**
 * The kernel needs 10 ms and more for a table, and etcd dials again at once after each reset. Synchronous reads would take
 * most of this thread's time, and so stall the links that are open.
 */
const readTable = coalesced(async (table: SocketTable) => {
  table.text = await readFile(table.path, 'utf8');
});

async function findInode(table: SocketTable, local: string, remote: string): Promise<string | undefined> {
  await readTable(table);
  const line = table.text.split('\n').find((candidate) => candidate.includes(`: ${local} ${remote} `));
  return line?.trim().split(/\s+/)[9];
}

function ownsSocket(pid: number, socket: string): boolean {
  try {
    return readdirSync(`/proc/${pid}/fd`).some((fd) => {
      try {
        return readlinkSync(`/proc/${pid}/fd/${fd}`) === socket;
      } catch {
        return false; // The descriptor was closed in the meantime.
      }
    });
  } catch {
    return false; // The process has exited in the meantime.
  }
}
