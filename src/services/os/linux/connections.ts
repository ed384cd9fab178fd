import { readlinkSync, statSync } from 'node:fs';
import { open, opendir } from 'node:fs/promises';
import { canonicalHost, formatServerAddress, type ServerAddress, systemCode } from '../../../lib/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import { importTcpSockets, type TcpSelection } from '../../../lib/linux/index.ts';
import type { ListeningSocket, TcpConnection, Traffic } from '../operating-system.ts';
import { formatAddress, parseAddress, readLines } from './socket-table.ts';

/** Number of descriptors examined in one iteration of the event loop. */
const BATCH_SIZE = 256;
/** The kernel gives no outgoing connection a lower port. */
const FIRST_UNPRIVILEGED_PORT = 1_024;
/** ESTABLISHED and CLOSE_WAIT, the states in which a process can still send. */
const OPEN_STATES = [1, 8];

type TableEntry = TcpConnection & Omit<Traffic, 'isInbound'> & { readonly state: number };

/** See `Sockets.connections`. */
export async function readConnections(
  pids: readonly number[],
  peers: readonly ServerAddress[],
): Promise<readonly TcpConnection[]> {
  const ports = new Set(peers.map(({ port }) => port));
  const wanted = new Set(peers.map(formatServerAddress));
  const found: TcpConnection[] = [];
  await forEachNetwork(pids, async (pid) => {
    const listed = (await askKernel(pid, { ports }))?.map(({ address, port, ...socket }) => ({
      ...socket,
      peer: formatServerAddress({ host: canonicalHost(formatAddress(address)), port }),
    }));
    // A socket without an inode is held by no process, as in the state TIME_WAIT.
    for (const { peer, localPort, uid, inode } of listed ?? (await readTables(pid, ports)))
      if (inode !== 0 && wanted.has(peer)) found.push({ peer, localPort, uid, inode });
  });
  return found;
}

/** See `Sockets.traffic`. */
export async function readTraffic(
  pids: readonly number[],
  inodes: ReadonlySet<number>,
  readListeners: (pid: number) => Promise<readonly ListeningSocket[]>,
  clock: Pick<Clock, 'monotonicMs' | 'yield'>,
): Promise<ReadonlyMap<number, Traffic>> {
  const found = new Map<number, Traffic>();
  await forEachNetwork(pids, async (pid) => {
    const listeners = (await readListeners(pid)).filter(({ protocol }) => protocol === 'tcp');
    const ports = new Set(listeners.map(({ port }) => port));
    const nowMs = (): number => clock.monotonicMs();
    const sockets = (await askKernel(pid, { inodes, nowMs })) ?? (await readTables(pid, undefined));
    for (const [index, { inode, localPort, state, unsentBytes, unreadBytes, last }] of sockets.entries()) {
      if (index % (BATCH_SIZE * 16) === 0) await clock.yield();
      // The listener of an old worker's client may have been closed.
      const isInbound = ports.has(localPort) || localPort < FIRST_UNPRIVILEGED_PORT;
      if (inodes.has(inode) && (!isInbound || OPEN_STATES.includes(state)))
        found.set(inode, { isInbound, unsentBytes, unreadBytes, last });
    }
  });
  return found;
}

/** Calls `read` with one process of each network namespace. */
async function forEachNetwork(pids: readonly number[], read: (pid: number) => Promise<void>): Promise<void> {
  const done = new Set<number>();
  for (const pid of pids) {
    try {
      const network = networkOf(pid);
      if (!done.has(network)) await read(pid);
      done.add(network);
    } catch (error) {
      // The next process of that network takes its place.
      if (!hasExited(error)) throw error;
    }
  }
}

/** This inode differs between network namespaces. */
function networkOf(pid: number | 'self'): number {
  return statSync(`/proc/${pid}/net/dev`).ino;
}

/**
 * With 23,000 sockets, this is much faster than {@link readTables}. Undefined if it isn't allowed, or if the process has
 * another network than confetd.
 */
async function askKernel(pid: number, selection: TcpSelection) {
  if (networkOf(pid) !== networkOf('self')) return undefined;
  return importTcpSockets()
    .then(({ listTcpSockets }) => listTcpSockets(selection))
    .catch(() => undefined);
}

/** The connections to these ports, or else to any, in the network namespace of a process. */
export async function readTables(
  pid: number,
  ports: ReadonlySet<number> | undefined,
): Promise<readonly TableEntry[]> {
  const hexPorts = ports && [...ports].map((port) => port.toString(16).toUpperCase().padStart(4, '0'));
  // Most lines of a busy host are ruled out without being parsed. 06 is TIME_WAIT, and 0A is LISTEN.
  const hasPort = new RegExp(`:(?:${hexPorts?.join('|') ?? '[0-9A-F]{4}'}) (?!06|0A)[0-9A-F]{2} `);
  // A kernel without IPv6 has no table for it.
  const tables = statSync('/proc/self/net/tcp6', { throwIfNoEntry: false }) ? ['tcp', 'tcp6'] : ['tcp'];
  const found: TableEntry[] = [];
  for (const table of tables)
    for await (const lines of readLines(await open(`/proc/${pid}/net/${table}`)))
      for (const line of lines) if (hasPort.test(line)) found.push(parseConnection(line));
  return found;
}

/** Parses `number: address:port peer:port state unsent:unread timer retries uid probes inode`. */
function parseConnection(line: string): TableEntry {
  const [, local = '', remote = '', state, queues = '', , , uid, , inode] = line.trim().split(/\s+/);
  const hex = (text = ''): number => Number.parseInt(text, 16);
  const [address = '', port] = remote.split(':');
  const [unsent, unread] = queues.split(':');
  return {
    peer: formatServerAddress({ host: canonicalHost(parseAddress(address)), port: hex(port) }),
    localPort: hex(local.split(':')[1]),
    state: hex(state),
    unsentBytes: hex(unsent),
    unreadBytes: hex(unread),
    uid: Number(uid),
    inode: Number(inode),
  };
}

/** See `Sockets.heldBy`. */
export async function readHeldSockets(pid: number): Promise<ReadonlySet<number>> {
  const directory = `/proc/${pid}/fd`;
  const inodes = new Set<number>();
  const unlessGone = (error: unknown): void => {
    if (!hasExited(error)) throw error;
  };
  try {
    for await (const { name } of await opendir(directory, { bufferSize: BATCH_SIZE })) {
      try {
        const [, inode] = /^socket:\[(\d+)\]$/.exec(readlinkSync(`${directory}/${name}`)) ?? [];
        if (inode !== undefined) inodes.add(Number(inode));
      } catch (error) {
        unlessGone(error);
      }
    }
  } catch (error) {
    unlessGone(error);
  }
  return inodes;
}

function hasExited(error: unknown): boolean {
  return systemCode(error) === 'ENOENT' || systemCode(error) === 'ESRCH';
}
