import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { attempt } from '../attempt.ts';
import { systemCode } from '../errors.ts';
import { isAddressOfThisHost } from '../own-address.ts';
import { checked, libc, sockaddrIn, sockaddrIn6, ucred } from './libc.ts';
import {
  AF_INET,
  AF_INET6,
  IPPROTO_TCP,
  inetDiagMsg,
  inetDiagReq,
  NETLINK_SOCK_DIAG,
  netlink,
  rtattr,
  rtmsg,
  SOCK_DIAG_BY_FAMILY,
} from './netlink.ts';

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

const { getpeername, getsockname, getsockopt } = libc;

/** One end of a connection. An IPv4 address has 4 bytes, also if the socket is an IPv6 one. */
interface Endpoint {
  readonly address: Uint8Array;
  readonly port: number;
}

/**
 * Asks Linux who owns the other end of an accepted connection, with or without TLS. The time doesn't depend on the
 * number of connections, and nothing is cached, so an address that the host got a moment ago counts as its own. Over TCP,
 * another network namespace, such as a container's, is `remote`. Never throws.
 */
export function socketOwner(connection: Socket): ConnectionOwner {
  // Node has no public API for the descriptor, and it caches the addresses of a connection that has been reset since.
  const fd = (connection as Socket & { _handle?: { fd?: number } | null })._handle?.fd ?? -1;
  try {
    if (process.platform === 'linux' && isUnixSocket(fd)) return localOwner(peerUid(fd));
    if (!namesTcpOwners()) return ownerByAddress(connection);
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

/** The errors of a Linux without sock_diag, such as an emulator or a sandbox. */
const UNSUPPORTED = ['EAFNOSUPPORT', 'EPROTONOSUPPORT', 'EOPNOTSUPP', 'EPERM', 'EACCES'];
let hasSockDiag: boolean | undefined;

/** Whether this system can name the account that owns a TCP connection. */
export function namesTcpOwners(): boolean {
  hasSockDiag ??= process.platform === 'linux' && probeSockDiag();
  return hasSockDiag;
}

function probeSockDiag(): boolean {
  const nowhere: Endpoint = { address: new Uint8Array(4), port: 0 };
  try {
    uidOf(nowhere, nowhere, 0);
    return true;
  } catch (error) {
    return !UNSUPPORTED.includes(systemCode(error) ?? '');
  }
}

function ownerByAddress({ remoteAddress, localAddress }: Socket): ConnectionOwner {
  if (remoteAddress === undefined || remoteAddress === localAddress || isAddressOfThisHost(remoteAddress))
    return { kind: 'unknown', reason: "this system can't name it" };
  return { kind: 'remote' };
}

function localOwner(uid: number): ConnectionOwner {
  if (uid === OVERFLOW_UID && !mapsAllAccounts())
    return { kind: 'unknown', reason: "the account doesn't exist in confetd's user namespace" };
  return { kind: 'local', uid };
}

function isUnixSocket(fd: number): boolean {
  const family = Uint16Array.of(0);
  checked(getsockname(fd, family, Uint32Array.of(family.byteLength)), "can't get an address");
  return family[0] === AF_UNIX;
}

/** The effective user ID with which the client of a Unix socket has connected. */
function peerUid(fd: number): number {
  const credentials = ucred.encode();
  checked(
    getsockopt(fd, SOL_SOCKET, SO_PEERCRED, credentials, Uint32Array.of(credentials.length)),
    "can't get the peer's credentials",
  );
  return ucred.decode(credentials).uid;
}

function endpoint(getName: typeof getsockname, fd: number): Endpoint {
  // The larger of the two structures.
  const name = sockaddrIn6.encode();
  checked(getName(fd, name, Uint32Array.of(name.length)), "can't get an address");
  if (sockaddrIn.read(name, 'sin_family') === AF_INET)
    return { address: sockaddrIn.slice(name, 'sin_addr'), port: sockaddrIn.read(name, 'sin_port') };
  const [address, port] = [sockaddrIn6.slice(name, 'sin6_addr'), sockaddrIn6.read(name, 'sin6_port')];
  const isMapped = V4_MAPPED_PREFIX.equals(address.subarray(0, V4_MAPPED_PREFIX.length));
  return { address: isMapped ? address.subarray(V4_MAPPED_PREFIX.length) : address, port };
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
  const request = inetDiagReq.encode({
    sdiag_family: familyOf(source),
    sdiag_protocol: IPPROTO_TCP,
    id: {
      idiag_sport: source.port,
      idiag_dport: destination.port,
      idiag_src: source.address,
      idiag_dst: destination.address,
      idiag_if: device,
      // Matches any socket.
      idiag_cookie: [0xffff_ffff, 0xffff_ffff],
    },
  });
  const found = netlink(NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, request, ['ENOENT']);
  // Without an exact match, the kernel responds with a socket that listens on that port.
  if (found === undefined || !CONNECTED_STATES.includes(inetDiagMsg.read(found, 'idiag_state')))
    return undefined;
  // A socket that its program has closed has no inode, and is reported as root's.
  return inetDiagMsg.read(found, 'idiag_inode') === 0 ? undefined : inetDiagMsg.read(found, 'idiag_uid');
}

/** Whether packets to this address stay on this host, as in `ip route get ADDRESS [oif DEVICE]`. */
function isOwnAddress(to: Endpoint, device: number): boolean {
  const attribute = (type: number, value: Uint8Array) => [
    rtattr.encode({ rta_len: rtattr.type.size + value.length, rta_type: type }),
    value,
  ];
  const request = Buffer.concat([
    rtmsg.encode({ rtm_family: familyOf(to), rtm_dst_len: 8 * to.address.length }),
    ...attribute(RTA_OIF, new Uint8Array(Uint32Array.of(device).buffer)),
    ...attribute(RTA_DST, to.address),
  ]);
  // With routing by source address, there may be no route to a client on another host. A local address always has one.
  const route = netlink(NETLINK_ROUTE, RTM_GETROUTE, request, ['ENETUNREACH', 'EHOSTUNREACH']);
  return route !== undefined && rtmsg.read(route, 'rtm_type') !== RTN_UNICAST;
}

function mapsAllAccounts(): boolean {
  return /^\s*0\s+0\s+4294967295\s*$/.test(attempt(() => readFileSync('/proc/self/uid_map', 'utf8')) ?? '');
}

function familyOf({ address }: Endpoint): number {
  return address.length === 4 ? AF_INET : AF_INET6;
}
