import { closeSync } from 'node:fs';
import { endianness } from 'node:os';
import { getSystemErrorName } from 'node:util';
import koffi from 'koffi';

// socket(2) and unix(7) of Linux
const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const SOCK_NONBLOCK = 0o4000;
const SOCK_CLOEXEC = 0o2000000;

const libc = koffi.load(null);
const socket = libc.func('int socket(int domain, int type, int protocol)');
const sendto = libc.func(
  'long sendto(int fd, const void *data, size_t length, int flags, const void *address, uint32_t size)',
);

/**
 * Sends one datagram to a Unix socket, which Node can't do. A path that begins with `@` is in the abstract namespace.
 * Never blocks: throws a system error, whose `code` is `EAGAIN` if the receiver's queue is full. The socket is
 * created with SOCK_CLOEXEC, so no child can inherit it, and the lock in child-start.ts isn't needed.
 */
export function sendDatagram(path: string, text: string): void {
  const address = Buffer.concat([Buffer.alloc(2), Buffer.from(path.replace(/^@/, '\0'))]);
  address[endianness() === 'LE' ? 0 : 1] = AF_UNIX;
  const data = Buffer.from(text);
  const fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) as number;
  if (fd < 0) throw lastError('socket');
  try {
    if (sendto(fd, data, data.length, 0, address, address.length) < 0) throw lastError(`sendto ${path}`);
  } finally {
    closeSync(fd);
  }
}

function lastError(call: string): Error {
  const code = getSystemErrorName(-koffi.errno());
  return Object.assign(new Error(`${call}: ${code}`), { code });
}
