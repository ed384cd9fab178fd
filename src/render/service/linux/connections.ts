import { readlinkSync, statSync } from 'node:fs';
import { open, opendir } from 'node:fs/promises';
import { canonicalHost, formatServerAddress, type ServerAddress, systemCode } from '../../../lib/index.js';
import type { Connection } from '../host.js';
import { parseAddress, readLines } from './socket-table.js';

/** Number of descriptors examined in one iteration of the event loop. */
const BATCH_SIZE = 256;

/** See `Sockets.connections`. */
export async function readConnections(
  pids: readonly number[],
  peers: readonly ServerAddress[],
): Promise<readonly Connection[]> {
  const wanted = new Set(peers.map(formatServerAddress));
  const ports = [...new Set(peers.map(({ port }) => port.toString(16).toUpperCase().padStart(4, '0')))];
  // Most lines of a busy host are ruled out without being parsed.
  const hasPort = new RegExp(`:(?:${ports.join('|')}) [0-9A-F]{2} `);
  const found: Connection[] = [];
  const readTable = async (path: string): Promise<void> => {
    for await (const lines of readLines(await open(path)))
      for (const line of lines) {
        const connection = hasPort.test(line) ? parseConnection(line) : undefined;
        if (connection !== undefined && wanted.has(connection.peer)) found.push(connection);
      }
  };

  const networks = new Set<number>();
  for (const pid of pids) {
    try {
      // This inode differs between network namespaces.
      const network = statSync(`/proc/${pid}/net/dev`).ino;
      if (networks.has(network)) continue;
      await readTable(`/proc/${pid}/net/tcp`);
      // A kernel without IPv6 has no such table.
      if (statSync('/proc/self/net/tcp6', { throwIfNoEntry: false }))
        await readTable(`/proc/${pid}/net/tcp6`);
      networks.add(network);
    } catch (error) {
      // The next process of that network takes its place.
      if (!hasExited(error)) throw error;
    }
  }
  return found;
}

/** Parses `number: address:port peer:port state queues timer retries uid probes inode`. */
function parseConnection(line: string): Connection | undefined {
  const [, , remote = '', , , , , uid, , inode] = line.trim().split(/\s+/);
  // No process holds it any more, as in the state TIME_WAIT.
  if (inode === '0') return undefined;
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
