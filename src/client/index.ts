/** TODO: what it is, what it guarantees, where to start reading. */

export type { Login } from './authenticate.js';
export { Client } from './client.js';
export type { Method } from './connection.js';
export type { ClientOptions, Effect } from './pool.js';
export { tlsFault } from './tls-fault.js';
export { type TlsOptions, tlsOptions } from './tls-options.js';
export type { WatchEnd, Watching, WatchOptions } from './watch.js';
