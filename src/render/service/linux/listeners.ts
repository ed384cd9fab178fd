import { open } from 'node:fs/promises';
import { endianness } from 'node:os';
import type { Listener } from '../host.js';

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
