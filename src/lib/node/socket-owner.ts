import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import koffi from 'koffi';
import { systemCode } from '../errors.js';
import {
  AF_INET,
  AF_INET6,
  checked,
  IPPROTO_TCP,
  IS_LITTLE_ENDIAN,
  NETLINK_SOCK_DIAG,
  netlink,
  SOCK_DIAG_BY_FAMILY,
  viewOf,
} from './netlink.js';

/** Where a connection comes from. `unknown` may be this host, so it must not be treated like `remote`. */
export type ConnectionOwner =
  | { readonly kind: 'local'; readonly uid: number }
  | { readonly kind: 'remote' }
  | { readonly kind: 'unknown'; readonly reason: string };

// socket(2), socket(7)
const [AF_UNIX, SOL_SOCKET, SO_BINDTOIFINDEX] = [1, 1, 62];
const SO_PEERCRED = process.arch === 'ppc64' ? 21 : 17;
/** ESTABLISHED, and FIN_WAIT1 and FIN_WAIT2 for a client that has shut down its sending side. */
const CONNECTED_STATES = [1, 4, 5];
// rtnetlink(7)
const [NETLINK_ROUTE, RTM_GETROUTE, RTA_DST, RTA_OIF, RTN_UNICAST] = [0, 26, 1, 4, 1];
/** The UID that a user namespace reports for every account that it doesn't map: user_namespaces(7). */
const OVERFLOW_UID = 65_534;

const V4_MAPPED_PREFIX = Buffer.from('00000000000000000000ffff', 'hex');

const libc = koffi.load(null);
const getsockname = libc.func('int getsockname(int fd, void *address, void *bytes)');
const getpeername = libc.func('int getpeername(int fd, void *address, void *bytes)');
const getsockopt = libc.func('int getsockopt(int fd, int level, int name, void *value, void *bytes)');

/** One end of a connection, in network byte order. An IPv4 address has 4 bytes, also if the socket is an IPv6 one. */
interface Endpoint {
  readonly address: Buffer;
  readonly port: Buffer;
}

/**
 * Asks Linux who owns the other end of an accepted connection, with or without TLS. The time doesn't depend on the
 * number of connections, and nothing is cached, so an address that the host got a moment ago counts as its own. Over TCP,
 * another network namespace, such as a container's, is `remote`. Never throws.
 */
export function socketOwner(connection: Socket): ConnectionOwner {
  if (process.platform !== 'linux') return { kind: 'unknown', reason: 'this system is not Linux' };
  // Node has no public API for the descriptor, and it caches the addresses of a connection that has been reset since.
  const fd = (connection as Socket & { _handle?: { fd?: number } | null })._handle?.fd ?? -1;
  try {
    if (isUnixSocket(fd)) return localOwner(peerUid(fd));
    const [local, peer] = [endpoint(getsockname, fd), endpoint(getpeername, fd)];
    const device = boundDevice(fd);
    const uid = uidOf(peer, local, device);
    const isLocal = uid !== undefined || [...new Set([0, device])].some((at) => isOwnAddress(peer, at));
    // Fails if the connection has been reset. Then what was found may be another client's, which has reused the port.
    endpoint(getpeername, fd);
    if (!isLocal) return { kind: 'remote' };
    if (uid === undefined) return { kind: 'unknown', reason: 'no open socket of this host belongs to it' };
    return localOwner(uid);
  } catch (error) {
    return { kind: 'unknown', reason: systemCode(error) ?? String(error) };
  }
}

function localOwner(uid: number): ConnectionOwner {
  if (uid === OVERFLOW_UID && !mapsAllAccounts())
    return { kind: 'unknown', reason: "the account doesn't exist in confetd's user namespace" };
  return { kind: 'local', uid };
}

function isUnixSocket(fd: number): boolean {
  const family = Uint16Array.of(0);
  checked(getsockname(fd, family, Uint32Array.of(family.byteLength)));
  return family[0] === AF_UNIX;
}

/** The effective user ID with which the client of a Unix socket has connected. */
function peerUid(fd: number): number {
  // struct ucred
  const credentials = Buffer.alloc(12);
  checked(getsockopt(fd, SOL_SOCKET, SO_PEERCRED, credentials, Uint32Array.of(credentials.length)));
  return viewOf(credentials).getUint32(4, IS_LITTLE_ENDIAN);
}

function endpoint(getName: typeof getsockname, fd: number): Endpoint {
  // struct sockaddr_in or sockaddr_in6
  const name = Buffer.alloc(28);
  checked(getName(fd, name, Uint32Array.of(name.length)));
  const port = name.subarray(2, 4);
  if (viewOf(name).getUint16(0, IS_LITTLE_ENDIAN) === AF_INET) return { address: name.subarray(4, 8), port };
  const isMapped = V4_MAPPED_PREFIX.equals(name.subarray(8, 20));
  return { address: name.subarray(isMapped ? 20 : 8, 24), port };
}

/** The index of the interface that a connection is tied to, as with link-local addresses or a VRF; otherwise 0. */
function boundDevice(fd: number): number {
  const index = Uint32Array.of(0);
  // Before Linux 5.0 this fails and leaves 0: the owner of such a connection is then unknown.
  getsockopt(fd, SOL_SOCKET, SO_BINDTOIFINDEX, index, Uint32Array.of(index.byteLength));
  return index[0] ?? 0;
}

/** The owner of the socket of this host that is connected from `source` to `destination`; undefined if there is none. */
function uidOf(source: Endpoint, destination: Endpoint, device: number): number | undefined {
  // struct inet_diag_req_v2. Its cookie of all ones matches any socket.
  const request = Buffer.alloc(56).fill(0xff, 48);
  request.set([familyOf(source), IPPROTO_TCP]);
  request.set(source.port, 8);
  request.set(destination.port, 10);
  request.set(source.address, 12);
  request.set(destination.address, 28);
  viewOf(request).setUint32(44, device, IS_LITTLE_ENDIAN);
  // struct inet_diag_msg
  const found = netlink(NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, request, ['ENOENT']);
  // Without an exact match, the kernel responds with a socket that listens on that port.
  if (found === undefined || !CONNECTED_STATES.includes(found.getUint8(1))) return undefined;
  // A socket that its program has closed has no inode, and is reported as root's.
  return found.getUint32(68, IS_LITTLE_ENDIAN) === 0 ? undefined : found.getUint32(64, IS_LITTLE_ENDIAN);
}

/** Whether packets to this address stay on this host, as in `ip route get ADDRESS [oif DEVICE]`. */
function isOwnAddress(to: Endpoint, device: number): boolean {
  const { address } = to;
  // struct rtmsg, and two of struct rtattr
  const request = Buffer.alloc(24 + address.length);
  const view = viewOf(request);
  request.set([familyOf(to), 8 * address.length]);
  view.setUint16(12, 8, IS_LITTLE_ENDIAN);
  view.setUint16(14, RTA_OIF, IS_LITTLE_ENDIAN);
  view.setUint32(16, device, IS_LITTLE_ENDIAN);
  view.setUint16(20, 4 + address.length, IS_LITTLE_ENDIAN);
  view.setUint16(22, RTA_DST, IS_LITTLE_ENDIAN);
  request.set(address, 24);
  // With routing by source address, there may be no route to a client on another host. A local address always has one.
  const route = netlink(NETLINK_ROUTE, RTM_GETROUTE, request, ['ENETUNREACH', 'EHOSTUNREACH']);
  return route !== undefined && route.getUint8(7) !== RTN_UNICAST;
}

function mapsAllAccounts(): boolean {
  try {
    return /^\s*0\s+0\s+4294967295\s*$/.test(readFileSync('/proc/self/uid_map', 'utf8'));
  } catch {
    return false;
  }
}

function familyOf({ address }: Endpoint): number {
  return address.length === 4 ? AF_INET : AF_INET6;
}
