import { open } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { endianness } from 'node:os';

const ESTABLISHED = '01';

/**
 * The user ID of the program at the other end of a connection over loopback, from Linux's tables of sockets. Undefined
 * if it can't be found, as on other systems.
 */
export async function accountOf(socket: Socket): Promise<number | undefined> {
  const { remoteAddress = '', remotePort = 0, localAddress = '', localPort = 0 } = socket;
  // An IPv6 socket can also connect to an IPv4 address.
  for (const table of ['tcp', 'tcp6']) {
    const [theirs, ours] = [entry(table, remoteAddress, remotePort), entry(table, localAddress, localPort)];
    const file = await open(`/proc/self/net/${table}`).catch(() => undefined);
    try {
      for await (const line of file?.readLines() ?? []) {
        const [, from, to, state, , , , uid, , inode] = line.trim().split(/\s+/);
        // A socket that its program has closed is listed as root's.
        if (from === theirs && to === ours && state === ESTABLISHED && inode !== '0') return Number(uid);
      }
    } finally {
      await file?.close();
    }
  }
  return undefined;
}

/** An IPv4 address or ::1 as the table has it: in words of 32 bits with the byte order of the machine. */
function entry(table: string, address: string, port: number): string | undefined {
  const v4 = /(?:\d+\.){3}\d+$/.exec(address)?.[0].split('.').map(Number);
  if (v4 === undefined && (address !== '::1' || table === 'tcp')) return undefined;
  const bytes = Buffer.alloc(16);
  if (v4 === undefined) bytes[15] = 1;
  else bytes.set([0xff, 0xff, ...v4], 10);
  if (endianness() === 'LE') bytes.swap32();
  return `${bytes.toString('hex', table === 'tcp' ? 12 : 0)}:${port.toString(16).padStart(4, '0')}`.toUpperCase();
}
