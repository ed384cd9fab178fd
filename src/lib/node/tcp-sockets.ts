import {
  AF_INET,
  AF_INET6,
  IPPROTO_TCP,
  IS_LITTLE_ENDIAN,
  NETLINK_SOCK_DIAG,
  netlinkDump,
  SOCK_DIAG_BY_FAMILY,
  viewOf,
} from './netlink.js';

export interface TcpSocket {
  /** The peer's address in network byte order: 4 or 16 bytes. */
  readonly address: Buffer;
  readonly port: number;
  /** The user that has created it. */
  readonly uid: number;
  /** 0 if no process holds it any more. */
  readonly inode: number;
}

const [TCP_TIME_WAIT, TCP_LISTEN] = [6, 10];
const STATES = 0xfff & ~(1 << TCP_TIME_WAIT) & ~(1 << TCP_LISTEN);

/**
 * Lists the TCP sockets of this network namespace whose peer has one of the ports, through sock_diag(7). Unlike
 * /proc/net/tcp, that leaves out the state TIME_WAIT, which most sockets of a busy proxy are in. Rejects if the kernel or
 * a sandbox doesn't allow it.
 */
export async function listTcpSockets(ports: ReadonlySet<number>): Promise<readonly TcpSocket[]> {
  const sockets: TcpSocket[] = [];
  for (const family of [AF_INET, AF_INET6]) {
    // struct inet_diag_req_v2, which can select one port.
    const request = Buffer.alloc(56);
    request.set([family, IPPROTO_TCP]);
    viewOf(request).setUint32(4, STATES, IS_LITTLE_ENDIAN);
    if (ports.size === 1) request.writeUInt16BE([...ports][0] ?? 0, 10);
    await netlinkDump(NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, request, (entry) => {
      // struct inet_diag_msg
      const port = entry.readUInt16BE(6);
      if (!ports.has(port)) return;
      sockets.push({
        address: Buffer.from(entry.subarray(24, family === AF_INET ? 28 : 40)),
        port,
        uid: viewOf(entry).getUint32(64, IS_LITTLE_ENDIAN),
        inode: viewOf(entry).getUint32(68, IS_LITTLE_ENDIAN),
      });
    });
  }
  return sockets;
}
