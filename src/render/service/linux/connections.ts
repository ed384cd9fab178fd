import { readlinkSync, statSync } from 'node:fs';
import { open, opendir } from 'node:fs/promises';
import { canonicalHost, formatServerAddress, type ServerAddress, systemCode } from '../../../lib/index.js';
import { importTcpSockets } from '../../../lib/linux/index.js';
import type { Connection } from '../host.js';
import { formatAddress, parseAddress, readLines } from './socket-table.js';

/** Number of descriptors examined in one iteration of the event loop. */
const BATCH_SIZE = 256;

/** See `Sockets.connections`. */
export async function readConnections(
  pids: readonly number[],
  peers: readonly ServerAddress[],
): Promise<readonly Connection[]> {
  const ports = new Set(peers.map(({ port }) => port));
  const byNetwork = new Map<number, readonly Connection[]>();
  for (const pid of pids) {
    try {
      const network = networkOf(pid);
      if (byNetwork.has(network)) continue;
      const listed = network === networkOf('self') ? await askKernel(ports).catch(() => {}) : undefined;
      byNetwork.set(network, listed ?? (await readTables(pid, ports)));
    } catch (error) {
      // The next process of that network takes its place.
      if (!hasExited(error)) throw error;
    }
  }
  const wanted = new Set(peers.map(formatServerAddress));
  // A socket without an inode is held by no process, as in the state TIME_WAIT.
  return [...byNetwork.values()].flat().filter(({ peer, inode }) => inode !== 0 && wanted.has(peer));
}

/** This inode differs between network namespaces. */
function networkOf(pid: number | 'self'): number {
  return statSync(`/proc/${pid}/net/dev`).ino;
}

/** Sees only confetd's own network, but with 23,000 sockets is much faster than {@link readTables}. */
async function askKernel(ports: ReadonlySet<number>): Promise<readonly Connection[]> {
  const { listTcpSockets } = await importTcpSockets();
  return (await listTcpSockets(ports)).map(({ address, port, uid, inode }) => ({
    peer: formatServerAddress({ host: canonicalHost(formatAddress(address)), port }),
    uid,
    inode,
  }));
}

/** The connections to these ports in the network namespace of a process. */
export async function readTables(pid: number, ports: ReadonlySet<number>): Promise<readonly Connection[]> {
  const hexPorts = [...ports].map((port) => port.toString(16).toUpperCase().padStart(4, '0'));
  // Most lines of a busy host are ruled out without being parsed.
  const hasPort = new RegExp(`:(?:${hexPorts.join('|')}) [0-9A-F]{2} `);
  // A kernel without IPv6 has no table for it.
  const tables = statSync('/proc/self/net/tcp6', { throwIfNoEntry: false }) ? ['tcp', 'tcp6'] : ['tcp'];
  const found: Connection[] = [];
  for (const table of tables)
    for await (const lines of readLines(await open(`/proc/${pid}/net/${table}`)))
      for (const line of lines) if (hasPort.test(line)) found.push(parseConnection(line));
  return found;
}

/** Parses `number: address:port peer:port state queues timer retries uid probes inode`. */
function parseConnection(line: string): Connection {
  const [, , remote = '', , , , , uid, , inode] = line.trim().split(/\s+/);
  const [address = '', port = ''] = remote.split(':');
  const peer = formatServerAddress({
    host: canonicalHost(parseAddress(address)),
    port: Number.parseInt(port, 16),
  });
  return { peer, uid: Number(uid), inode: Number(inode) };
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
