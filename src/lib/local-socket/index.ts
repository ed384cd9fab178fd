/**
 * The Unix socket on which each daemon that renders answers confetctl: see docs/decisions/0034.
 *
 * directories.ts says where the sockets are, and whose can be trusted. A daemon uses listen.ts, and confetctl find.ts.
 * port-owner.ts applies the same trust to the port that confetctl uses if it finds no socket.
 * private-port.ts has the sockets that replace the client ports on systems that can't name a connection's owner.
 */

export { findLocalSockets, type LocalSocket } from './find.ts';
export { listenLocally } from './listen.ts';
export { foreignPortOwner } from './port-owner.ts';
export { findPrivateSocket, preparePrivateSocket } from './private-port.ts';
export { connectionError, MAX_SOCKET_PATH_BYTES } from './probe.ts';
