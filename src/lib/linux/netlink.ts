/** Requests to Linux through netlink(7). The kernel prepares each response within the call that asks for it, so none blocks. */
import { setImmediate } from 'node:timers/promises';
import { getSystemErrorName } from 'node:util';
import { defer } from '../defer.ts';
import { systemError } from '../errors.ts';
import { checked, libc, Struct } from './libc.ts';

export const [AF_INET, AF_INET6, IPPROTO_TCP] = [2, 10, 6];
// sock_diag(7), linux/inet_diag.h
export const [NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY] = [4, 20];

const [AF_NETLINK, SOCK_DGRAM, SOCK_CLOEXEC, MSG_DONTWAIT] = [16, 2, 0o2000000, 0x40];
const [NLMSG_ERROR, NLMSG_DONE] = [2, 3];
const [NLM_F_REQUEST, NLM_F_DUMP] = [1, 0x300];
/** The kernel's limit for one datagram of a dump. */
const DUMP_BYTES = 32_768;

export const nlmsghdr = new Struct<{ nlmsg_len: number; nlmsg_type: number; nlmsg_flags: number }>(() => ({
  nlmsg_len: 'uint32_t',
  nlmsg_type: 'uint16_t',
  nlmsg_flags: 'uint16_t',
  nlmsg_seq: 'uint32_t',
  nlmsg_pid: 'uint32_t',
}));

/** The start of the payload of NLMSG_ERROR and NLMSG_DONE: 0, or the negated number of an error. */
const outcome = new Struct<{ error: number }>(() => ({ error: 'int' }));

/** The two ends of a connection. An IPv4 address is in the first 4 bytes. */
interface SocketId {
  idiag_sport: number;
  idiag_dport: number;
  idiag_src: Uint8Array;
  idiag_dst: Uint8Array;
  idiag_if: number;
  idiag_cookie: readonly number[];
}

export const inetDiagSockid = new Struct<SocketId>(() => ({
  idiag_sport: 'uint16_be_t',
  idiag_dport: 'uint16_be_t',
  idiag_src: 'uint8_t[16]',
  idiag_dst: 'uint8_t[16]',
  idiag_if: 'uint32_t',
  idiag_cookie: 'uint32_t[2]',
}));

export const inetDiagReq = new Struct<{
  sdiag_family: number;
  sdiag_protocol: number;
  idiag_ext: number;
  idiag_states: number;
  id: Partial<SocketId>;
}>(() => ({
  sdiag_family: 'uint8_t',
  sdiag_protocol: 'uint8_t',
  idiag_ext: 'uint8_t',
  idiag_states: 'uint32_t',
  id: inetDiagSockid.type,
}));

export const inetDiagMsg = new Struct<{
  idiag_state: number;
  id: SocketId;
  idiag_rqueue: number;
  idiag_wqueue: number;
  idiag_uid: number;
  idiag_inode: number;
}>(() => ({
  idiag_family: 'uint8_t',
  idiag_state: 'uint8_t',
  idiag_timer: 'uint8_t',
  idiag_retrans: 'uint8_t',
  id: inetDiagSockid.type,
  idiag_expires: 'uint32_t',
  idiag_rqueue: 'uint32_t',
  idiag_wqueue: 'uint32_t',
  idiag_uid: 'uint32_t',
  idiag_inode: 'uint32_t',
}));

export const rtmsg = new Struct<{ rtm_family: number; rtm_dst_len: number; rtm_type: number }>(() => ({
  rtm_family: 'uint8_t',
  rtm_dst_len: 'uint8_t',
  rtm_src_len: 'uint8_t',
  rtm_tos: 'uint8_t',
  rtm_table: 'uint8_t',
  rtm_protocol: 'uint8_t',
  rtm_scope: 'uint8_t',
  rtm_type: 'uint8_t',
  rtm_flags: 'uint32_t',
}));

export const rtattr = new Struct<{ rta_len: number; rta_type: number }>(() => ({
  rta_len: 'uint16_t',
  rta_type: 'uint16_t',
}));

/** Returns the payload of the response, or undefined for the errors in `notFound`; throws for others. */
export function netlink(
  protocol: number,
  type: number,
  payload: Buffer,
  notFound: readonly string[],
): Buffer | undefined {
  const fd = openSocket(protocol);
  using _ = defer(() => libc.close(fd));
  sendRequest(fd, type, NLM_F_REQUEST, payload);
  const response = receive(fd, Buffer.alloc(256));
  const body = response.subarray(nlmsghdr.type.size);
  if (nlmsghdr.read(response, 'nlmsg_type') !== NLMSG_ERROR) return body;
  const code = getSystemErrorName(outcome.decode(body).error);
  if (notFound.includes(code)) return undefined;
  throw systemError(code, 'netlink request failed');
}

/** Calls `onEntry` with the payload of each message of a dump, which is valid only during the call. Rejects on any error. */
export async function netlinkDump(
  protocol: number,
  type: number,
  payload: Buffer,
  onEntry: (entry: Buffer) => void,
): Promise<void> {
  const fd = openSocket(protocol);
  using _ = defer(() => libc.close(fd));
  sendRequest(fd, type, NLM_F_REQUEST | NLM_F_DUMP, payload);
  for (const buffer = Buffer.alloc(DUMP_BYTES); ;) {
    await setImmediate();
    for (let rest = receive(fd, buffer); rest.length > 0;) {
      const [bytes, received] = [nlmsghdr.read(rest, 'nlmsg_len'), nlmsghdr.read(rest, 'nlmsg_type')];
      const body = rest.subarray(nlmsghdr.type.size, bytes);
      if (received === NLMSG_DONE || received === NLMSG_ERROR) {
        const { error } = outcome.decode(body);
        if (error < 0) throw systemError(getSystemErrorName(error), 'netlink dump failed');
        return;
      }
      onEntry(body);
      // Messages are aligned to 4 bytes.
      rest = rest.subarray(Math.ceil(bytes / 4) * 4);
    }
  }
}

function openSocket(protocol: number): number {
  return checked(libc.socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, protocol), "can't open a netlink socket");
}

function sendRequest(fd: number, type: number, flags: number, payload: Buffer): void {
  const bytes = nlmsghdr.type.size + payload.length;
  const header = nlmsghdr.encode({ nlmsg_len: bytes, nlmsg_type: type, nlmsg_flags: flags });
  checked(libc.sendto(fd, Buffer.concat([header, payload]), bytes, 0, null, 0), "can't send to netlink");
}

function receive(fd: number, buffer: Buffer): Buffer {
  return buffer.subarray(
    0,
    checked(libc.recv(fd, buffer, buffer.length, MSG_DONTWAIT), "can't receive from netlink"),
  );
}
