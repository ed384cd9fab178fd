/** Requests to Linux through netlink(7). The kernel prepares each response within the call that asks for it, so none blocks. */
import { endianness } from 'node:os';
import { setImmediate } from 'node:timers/promises';
import { getSystemErrorName } from 'node:util';
import koffi from 'koffi';
import { systemError } from '../errors.js';

export const [AF_INET, AF_INET6, IPPROTO_TCP] = [2, 10, 6];
// sock_diag(7), linux/inet_diag.h
export const [NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY] = [4, 20];
export const IS_LITTLE_ENDIAN = endianness() === 'LE';

const [AF_NETLINK, SOCK_DGRAM, SOCK_CLOEXEC, MSG_DONTWAIT] = [16, 2, 0o2000000, 0x40];
const [NLMSG_HEADER_BYTES, NLMSG_ERROR, NLMSG_DONE] = [16, 2, 3];
const [NLM_F_REQUEST, NLM_F_DUMP] = [1, 0x300];
/** The kernel's limit for one datagram of a dump. */
const DUMP_BYTES = 32_768;

const libc = koffi.load(null);
const socket = libc.func('int socket(int domain, int type, int protocol)');
const send = libc.func('long send(int fd, void *buffer, size_t bytes, int flags)');
const recv = libc.func('long recv(int fd, void *buffer, size_t bytes, int flags)');
const close = libc.func('int close(int fd)');

/** Returns the payload of the response, or undefined for the errors in `notFound`; throws for others. */
export function netlink(
  protocol: number,
  type: number,
  payload: Buffer,
  notFound: readonly string[],
): DataView | undefined {
  const fd = checked(socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, protocol));
  try {
    sendRequest(fd, type, NLM_F_REQUEST, payload);
    const response = receive(fd, Buffer.alloc(256));
    const body = viewOf(response.subarray(NLMSG_HEADER_BYTES));
    if (typeOf(response) !== NLMSG_ERROR) return body;
    const code = getSystemErrorName(body.getInt32(0, IS_LITTLE_ENDIAN));
    if (notFound.includes(code)) return undefined;
    throw systemError(code, 'netlink request failed');
  } finally {
    close(fd);
  }
}

/** Calls `onEntry` with the payload of each message of a dump, which is valid only during the call. Rejects on any error. */
export async function netlinkDump(
  protocol: number,
  type: number,
  payload: Buffer,
  onEntry: (entry: Buffer) => void,
): Promise<void> {
  const fd = checked(socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, protocol));
  try {
    sendRequest(fd, type, NLM_F_REQUEST | NLM_F_DUMP, payload);
    for (const buffer = Buffer.alloc(DUMP_BYTES); ; ) {
      await setImmediate();
      for (let rest = receive(fd, buffer); rest.length > 0; ) {
        const bytes = viewOf(rest).getUint32(0, IS_LITTLE_ENDIAN);
        const body = rest.subarray(NLMSG_HEADER_BYTES, bytes);
        if (typeOf(rest) === NLMSG_DONE || typeOf(rest) === NLMSG_ERROR) {
          const error = viewOf(body).getInt32(0, IS_LITTLE_ENDIAN);
          if (error < 0) throw systemError(getSystemErrorName(error), 'netlink dump failed');
          return;
        }
        onEntry(body);
        // Messages are aligned to 4 bytes.
        rest = rest.subarray(Math.ceil(bytes / 4) * 4);
      }
    }
  } finally {
    close(fd);
  }
}

function sendRequest(fd: number, type: number, flags: number, payload: Buffer): void {
  // struct nlmsghdr
  const request = Buffer.concat([Buffer.alloc(NLMSG_HEADER_BYTES), payload]);
  const header = viewOf(request);
  header.setUint32(0, request.length, IS_LITTLE_ENDIAN);
  header.setUint16(4, type, IS_LITTLE_ENDIAN);
  header.setUint16(6, flags, IS_LITTLE_ENDIAN);
  checked(send(fd, request, request.length, 0));
}

function receive(fd: number, buffer: Buffer): Buffer {
  return buffer.subarray(0, checked(recv(fd, buffer, buffer.length, MSG_DONTWAIT)));
}

function typeOf(message: Buffer): number {
  return viewOf(message).getUint16(4, IS_LITTLE_ENDIAN);
}

export function viewOf(bytes: Buffer): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Returns the result of a system call, or throws its error. */
export function checked(result: number): number {
  if (result < 0) throw systemError(getSystemErrorName(-koffi.errno()), 'system call failed');
  return result;
}
