import { defer } from '../defer.ts';
import { checked, libc } from './libc.ts';

// socket(2) and unix(7) of Linux
const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const SOCK_NONBLOCK = 0o4000;
const SOCK_CLOEXEC = 0o2000000;

/**
 * Sends one datagram to a Unix socket, which Node can't do. A path that begins with `@` is in the abstract namespace.
 * Never blocks: throws a system error, whose `code` is `EAGAIN` if the receiver's queue is full. The socket is
 * created with SOCK_CLOEXEC, so no child can inherit it.
 */
export function sendDatagram(path: string, text: string): void {
  // struct sockaddr_un, without the unused part of its path, which would belong to an abstract name.
  const address = Buffer.concat([
    new Uint8Array(Uint16Array.of(AF_UNIX).buffer),
    Buffer.from(path.replace(/^@/, '\0')),
  ]);
  const data = Buffer.from(text);
  const fd = checked(
    libc.socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0),
    "can't open a socket",
  );
  using _ = defer(() => libc.close(fd));
  checked(libc.sendto(fd, data, data.length, 0, address, address.length), `can't send to ${path}`);
}
