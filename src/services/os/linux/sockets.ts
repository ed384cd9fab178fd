import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readlinkSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { connect, createServer, isIPv6, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { describeUser, withSocket } from '../../../lib/fs/index.ts';
import { systemCode, systemError } from '../../../lib/index.ts';
import { importTcpSockets } from '../../../lib/linux/index.ts';
import { nodeDns } from '../../../lib/net/index.ts';
import { isShortage } from '../errors.ts';
import type { ListeningSocket, Sockets } from '../operating-system.ts';
import { readConnections, readHeldSockets, readTraffic } from './connections.ts';
import { socketInodes } from './processes.ts';
import { formatAddress, parseAddress, readLines } from './socket-table.ts';

const UNUSED_LOOPBACK = '127.255.255.254';
const MAX_RESPONSE_BYTES = 16 << 20;
/** States in /proc/net: a TCP socket that listens, and a UDP socket without a peer. */
const LISTENING_STATE = { tcp: '0A', udp: '07' } as const;

export const linuxSockets: Sockets = {
  listeners: readListeners,
  openedBy: socketInodes,
  connections: readConnections,
  traffic: (pids, inodes, clock) => readTraffic(pids, inodes, readListeners, clock),
  heldBy: readHeldSockets,
  resolve: (name) => nodeDns.addresses(name),

  ownAddresses: () =>
    Object.values(networkInterfaces()).flatMap((entries = []) => entries.map(({ address }) => address)),

  // Only the kernel knows all that allows an address: interfaces, local routes, and the setting ip_nonlocal_bind.
  async lacksAddress(address, pid) {
    if (pid !== undefined && !sharesNetwork(pid)) return false;
    const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4');
    try {
      await once(socket.bind({ address, port: 0, exclusive: true }), 'listening');
      return false;
    } catch (error) {
      return systemCode(error) === 'EADDRNOTAVAIL';
    } finally {
      socket.close();
    }
  },

  // /proc doesn't show IPV6_V6ONLY, so this binds the port on a loopback address to which nobody connects.
  async isIpv6Only({ protocol, port }, pid) {
    if (pid !== undefined && !sharesNetwork(pid)) return false;
    const socket =
      protocol === 'tcp'
        ? createServer().listen({ host: UNUSED_LOOPBACK, port, exclusive: true })
        : createSocket('udp4').bind({ address: UNUSED_LOOPBACK, port, exclusive: true });
    const isFree = await once(socket, 'listening').then(
      () => true,
      () => false,
    );
    socket.close();
    return isFree;
  },

  request: (path, text, signal, owner) =>
    withSocketOfProcess(path, async (handle, name, uid) => {
      if (owner !== undefined && uid !== owner)
        throw systemError('EACCES', `${name} doesn't belong to ${describeUser(owner)}`);
      return exchange(handle, name, text, signal);
    }),

  owner: (path) => withSocketOfProcess(path, async (_handle, _name, uid) => uid),

  connect: (host, port, signal) => awaitEventAndClose(connect({ host, port }), 'connect', signal),
};

/** Links below the root directory of a process are resolved as that process sees them. */
async function withSocketOfProcess<T>(
  path: string,
  use: (handle: string, name: string, uid: number) => Promise<T>,
): Promise<T> {
  const [, proc, start, rest = path] = /^(\/proc\/\d+)\/(root|cwd)(\/.*)$/s.exec(path) ?? [];
  const inside = start === 'cwd' ? `${readlinkSync(`${proc}/cwd`)}${rest}` : rest;
  return withSocket(inside, proc === undefined ? '' : `${proc}/root`, (handle, { uid }) =>
    use(handle, inside, uid),
  );
}

/** Anybody can compare these inodes, which differ between network namespaces. /proc/PID/ns is closed to other users. */
function sharesNetwork(pid: number): boolean {
  const inode = (name: number | 'self') => statSync(`/proc/${name}/net/dev`, { throwIfNoEntry: false })?.ino;
  return inode(pid) === inode('self');
}

async function exchange(path: string, name: string, text: string, signal: AbortSignal): Promise<string> {
  // Half-open, because the writing side is closed before the response arrives.
  const socket = connect({ path, allowHalfOpen: true });
  const chunks: Buffer[] = [];
  let size = 0;
  socket.on('data', (chunk: Buffer) => {
    chunks.push(chunk);
    size += chunk.length;
    if (size > MAX_RESPONSE_BYTES) socket.destroy(new Error(`the response of ${name} is too long`));
  });
  socket.end(text);
  await awaitEventAndClose(socket, 'end', signal);
  return Buffer.concat(chunks).toString();
}

/** Resolves at an event, rejects if the socket fails or the signal aborts, and closes the socket in any case. */
async function awaitEventAndClose(
  socket: Socket,
  event: 'connect' | 'end',
  signal: AbortSignal,
): Promise<void> {
  // An unhandled later error would crash the process.
  socket.on('error', () => undefined);
  try {
    await once(socket, event, { signal });
  } catch (error) {
    throw signal.aborted ? new Error('no response in time') : error;
  } finally {
    socket.destroy();
  }
}

/** See `Sockets.listeners`. */
async function readListeners(pid: number | undefined, only?: 'tcp'): Promise<readonly ListeningSocket[]> {
  const readTables = async (protocol: ListeningSocket['protocol']): Promise<readonly ListeningSocket[]> => {
    const paths = [protocol, `${protocol}6`].map((name) => `/proc/${pid ?? 'self'}/net/${name}`);
    return (await Promise.all(paths.map((path) => readTable(path, protocol)))).flat();
  };
  const isHere = pid === undefined || sharesNetwork(pid);
  const tcp = (isHere ? await askKernel().catch(() => undefined) : undefined) ?? (await readTables('tcp'));
  return only === 'tcp' ? tcp : [...tcp, ...(await readTables('udp'))];
}

/** Sees only confetd's own network. /proc takes several milliseconds even on an idle host, to scan a table of connections. */
async function askKernel(): Promise<readonly ListeningSocket[]> {
  const { listTcpListeners } = await importTcpSockets();
  return (await listTcpListeners()).map(({ address, ...listener }) => ({
    ...listener,
    protocol: 'tcp',
    address: formatAddress(address),
  }));
}

/** Reads in chunks and stops early, because the table also lists every connection of a busy host. */
async function readTable(
  path: string,
  protocol: ListeningSocket['protocol'],
): Promise<readonly ListeningSocket[]> {
  const found: ListeningSocket[] = [];
  const file = await open(path).catch((error: unknown) => {
    if (isShortage(error)) throw error;
  });
  // A kernel without IPv6 has no such table.
  if (file === undefined) return found;
  for await (const lines of readLines(file)) {
    const listeners = lines.map((line) => parseListener(line, protocol));
    found.push(...listeners.filter((listener) => listener !== undefined));
    // The kernel lists all listening TCP sockets before the connections.
    if (protocol === 'tcp' && lines.length > 1 && listeners.at(-1) === undefined) break;
  }
  return found;
}

/** Parses `number: address:port peer:port state … inode`, in which all addresses are hexadecimal. */
function parseListener(line: string, protocol: ListeningSocket['protocol']): ListeningSocket | undefined {
  const [, local = '', , state, , , , , , inode] = line.trim().split(/\s+/);
  const [address = '', port = ''] = local.split(':');
  if (state !== LISTENING_STATE[protocol]) return undefined;
  return { protocol, address: parseAddress(address), port: Number.parseInt(port, 16), inode: Number(inode) };
}
