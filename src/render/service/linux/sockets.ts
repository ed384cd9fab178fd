import { once } from 'node:events';
import { readlinkSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { endianness } from 'node:os';
import { systemError } from '../../../lib/index.js';
import { describeUser, withSocket } from '../../../lib/node/index.js';
import type { Listener, Sockets } from '../host.js';
import { socketsOf } from './processes.js';

const MAX_ANSWER_BYTES = 16 << 20;

export const linuxSockets: Sockets = {
  listeners: (pid) => listenersOf(pid ?? 'self'),
  openedBy: socketsOf,

  async request(path, text, signal, owner) {
    // Links below the root directory of a process are resolved as that process sees them.
    const [, proc, start, rest = path] = /^(\/proc\/\d+)\/(root|cwd)(\/.*)$/s.exec(path) ?? [];
    const inside = start === 'cwd' ? `${readlinkSync(`${proc}/cwd`)}${rest}` : rest;
    return withSocket(inside, proc === undefined ? '' : `${proc}/root`, (handle, { uid }) => {
      if (owner !== undefined && uid !== owner)
        throw systemError('EACCES', `${inside} doesn't belong to ${describeUser(owner)}`);
      return exchange(handle, inside, text, signal);
    });
  },

  connect: (host, port, signal) => settled(connect({ host, port }), 'connect', signal),
};

async function exchange(path: string, name: string, text: string, signal: AbortSignal): Promise<string> {
  // The writing side is closed while the answer is still to come.
  const socket = connect({ path, allowHalfOpen: true });
  const chunks: Buffer[] = [];
  let size = 0;
  socket.on('data', (chunk) => {
    chunks.push(chunk);
    size += chunk.length;
    if (size > MAX_ANSWER_BYTES) socket.destroy(new Error(`the answer of ${name} is too long`));
  });
  socket.end(text);
  await settled(socket, 'end', signal);
  return Buffer.concat(chunks).toString();
}

/** Resolves at an event, rejects if the socket fails or the signal aborts, and closes the socket in any case. */
async function settled(socket: Socket, event: 'connect' | 'end', signal: AbortSignal): Promise<void> {
  // Nobody waits for a later error, which would otherwise end the process.
  socket.on('error', () => undefined);
  try {
    await once(socket, event, { signal });
  } catch (error) {
    throw signal.aborted ? new Error('no answer in time') : error;
  } finally {
    socket.destroy();
  }
}

const CHUNK_BYTES = 64 * 1024;
/** States in /proc/net: a TCP socket that listens, and a UDP socket without a peer. */
const WAITING = { tcp: '0A', udp: '07' } as const;

/** Reads the listeners in the network namespace of a process. */
export async function listenersOf(pid: number | 'self'): Promise<readonly Listener[]> {
  const found = await Promise.all(
    ['tcp', 'tcp6', 'udp', 'udp6'].map((file) =>
      read(`/proc/${pid}/net/${file}`, file.startsWith('tcp') ? 'tcp' : 'udp'),
    ),
  );
  return found.flat();
}

/** Reads in pieces, because the table also contains every connection of a busy host. */
async function read(path: string, protocol: Listener['protocol']): Promise<readonly Listener[]> {
  const found: Listener[] = [];
  const file = await open(path).catch(() => undefined);
  // A kernel without IPv6 has no such table.
  if (file === undefined) return found;
  try {
    const chunk = Buffer.alloc(CHUNK_BYTES);
    let rest = '';
    for (;;) {
      const { bytesRead } = await file.read(chunk, 0, CHUNK_BYTES);
      const lines = (rest + chunk.toString('latin1', 0, bytesRead)).split('\n');
      rest = lines.pop() ?? '';
      const listeners = lines.map((line) => parse(line, protocol));
      found.push(...listeners.filter((one) => one !== undefined));
      // The kernel lists all listening TCP sockets before the connections.
      if (bytesRead === 0 || (protocol === 'tcp' && lines.length > 1 && listeners.at(-1) === undefined))
        return found;
    }
  } finally {
    await file.close();
  }
}

/** Parses `number: address:port peer:port state … inode`, in which all addresses are hexadecimal. */
function parse(line: string, protocol: Listener['protocol']): Listener | undefined {
  const [, local = '', , state, , , , , , inode] = line.trim().split(/\s+/);
  const [address = '', port = ''] = local.split(':');
  if (state !== WAITING[protocol]) return undefined;
  return { protocol, address: addressOf(address), port: Number.parseInt(port, 16), inode: Number(inode) };
}

/** The kernel writes an address as words of 32 bits in the byte order of the machine. */
function addressOf(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  if (bytes.length === 4) return bytes.join('.');
  const groups = Array.from({ length: 8 }, (_, at) => bytes.readUInt16BE(at * 2).toString(16));
  // A URL has the shortest form of an address.
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1);
}
