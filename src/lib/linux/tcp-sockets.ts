import { endianness } from 'node:os';
import {
  AF_INET,
  AF_INET6,
  IPPROTO_TCP,
  inetDiagMsg,
  inetDiagReq,
  inetDiagSockid,
  NETLINK_SOCK_DIAG,
  netlinkDump,
  SOCK_DIAG_BY_FAMILY,
} from './netlink.ts';

export interface TcpSocket {
  /** The peer's address in network byte order: 4 or 16 bytes. */
  readonly address: Buffer;
  readonly port: number;
  readonly localPort: number;
  /** As in linux/tcp_states.h. */
  readonly state: number;
  readonly unsentBytes: number;
  readonly unreadBytes: number;
  /** When data was last sent and received, or else the connection opened. */
  readonly last: { readonly sentMs: number; readonly receivedMs: number } | undefined;
  /** The user that has created it. */
  readonly uid: number;
  /** 0 if no process holds it any more. */
  readonly inode: number;
}

const [TCP_TIME_WAIT, TCP_LISTEN] = [6, 10];
const STATES = 0xfff & ~(1 << TCP_TIME_WAIT) & ~(1 << TCP_LISTEN);
/** The attribute with a `struct tcp_info`, and the offsets of its `tcpi_last_data_sent` and `tcpi_last_data_recv`. */
const [INET_DIAG_INFO, LAST_DATA_SENT, LAST_DATA_RECV] = [2, 44, 52];
const INET_DIAG_SKV6ONLY = 11;
const READ_NATIVE = `readUInt${endianness()}` as const;

/** The sockets whose peer has one of the ports, or those with one of the inodes. Only the latter get `last`. */
export type TcpSelection =
  | { readonly ports: ReadonlySet<number>; readonly inodes?: never; readonly nowMs?: never }
  | { readonly ports?: never; readonly inodes: ReadonlySet<number>; readonly nowMs: () => number };

/**
 * Lists TCP sockets of this network namespace, through sock_diag(7). Unlike /proc/net/tcp, that leaves out the state
 * TIME_WAIT, which most sockets of a busy proxy are in. Rejects if the kernel or a sandbox doesn't allow it.
 */
export async function listTcpSockets({ ports, inodes, nowMs }: TcpSelection): Promise<readonly TcpSocket[]> {
  const sockets: TcpSocket[] = [];
  // A request can select only one port.
  const id = { idiag_dport: ports?.size === 1 ? ([...ports][0] ?? 0) : 0 };
  const extensions = nowMs === undefined ? 0 : 1 << (INET_DIAG_INFO - 1);
  await dump({ idiag_ext: extensions, idiag_states: STATES, id }, (entry, addressBytes) => {
    if (inodes?.has(inetDiagMsg.read(entry, 'idiag_inode')) === false) return;
    const ends = inetDiagMsg.slice(entry, 'id');
    const port = inetDiagSockid.read(ends, 'idiag_dport');
    if (ports?.has(port) === false) return;
    sockets.push({
      address: Buffer.from(inetDiagSockid.slice(ends, 'idiag_dst').subarray(0, addressBytes)),
      port,
      localPort: inetDiagSockid.read(ends, 'idiag_sport'),
      state: inetDiagMsg.read(entry, 'idiag_state'),
      unsentBytes: inetDiagMsg.read(entry, 'idiag_wqueue'),
      unreadBytes: inetDiagMsg.read(entry, 'idiag_rqueue'),
      last: nowMs && readTimes(entry, nowMs()),
      uid: inetDiagMsg.read(entry, 'idiag_uid'),
      inode: inetDiagMsg.read(entry, 'idiag_inode'),
    });
  });
  return sockets;
}

export interface TcpListener {
  /** The address that the socket is bound to, in network byte order: 4 or 16 bytes. */
  readonly address: Buffer;
  readonly port: number;
  /** The user that has created it. */
  readonly uid: number;
  readonly inode: number;
  /** Whether it has the option IPV6_V6ONLY. Undefined for IPv4. */
  readonly isIpv6Only: boolean | undefined;
}

/** Like {@link listTcpSockets}, but lists the sockets that listen. */
export async function listTcpListeners(): Promise<readonly TcpListener[]> {
  const listeners: TcpListener[] = [];
  await dump({ idiag_states: 1 << TCP_LISTEN, id: {} }, (entry, addressBytes) => {
    const ends = inetDiagMsg.slice(entry, 'id');
    const option = findAttribute(entry, INET_DIAG_SKV6ONLY);
    listeners.push({
      address: Buffer.from(inetDiagSockid.slice(ends, 'idiag_src').subarray(0, addressBytes)),
      port: inetDiagSockid.read(ends, 'idiag_sport'),
      inode: inetDiagMsg.read(entry, 'idiag_inode'),
      uid: inetDiagMsg.read(entry, 'idiag_uid'),
      isIpv6Only: option && option[0] !== 0,
    });
  });
  return listeners;
}

/** Calls `onEntry` for each TCP socket of IPv4 and IPv6 that the request selects. */
async function dump(
  selection: Parameters<typeof inetDiagReq.encode>[0],
  onEntry: (entry: Buffer, addressBytes: number) => void,
): Promise<void> {
  for (const family of [AF_INET, AF_INET6]) {
    const request = inetDiagReq.encode({ sdiag_family: family, sdiag_protocol: IPPROTO_TCP, ...selection });
    await netlinkDump(NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, request, (entry) =>
      onEntry(entry, family === AF_INET ? 4 : 16),
    );
  }
}

function readTimes(entry: Buffer, nowMs: number): TcpSocket['last'] {
  const info = findAttribute(entry, INET_DIAG_INFO);
  if (info === undefined) return undefined;
  const timeAt = (offset: number): number => nowMs - info[READ_NATIVE](offset, 4);
  return { sentMs: timeAt(LAST_DATA_SENT), receivedMs: timeAt(LAST_DATA_RECV) };
}

/** Returns a socket's entry from the payload of an attribute on. Each begins with 16 bits for its length, and 16 for its type. */
function findAttribute(entry: Buffer, type: number): Buffer | undefined {
  // Attributes are aligned to 4 bytes.
  const sizeAt = (at: number): number => 4 * Math.max(1, Math.ceil(entry[READ_NATIVE](at, 2) / 4));
  for (let at = inetDiagMsg.type.size; at < entry.length; at += sizeAt(at))
    if (entry[READ_NATIVE](at + 2, 2) === type) return entry.subarray(at + 4);
  return undefined;
}
