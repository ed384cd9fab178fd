/** TODO: what it is, what it guarantees, where to start reading. */

export type { Login } from './authenticate.js';
export { Client } from './client.js';
export type { Method } from './connection.js';
export type { CallKind, ClientOptions } from './pool.js';
export { diagnoseTlsFailure } from './tls-diagnosis.js';
export { type TlsOptions, tlsOptions } from './tls-options.js';
export type { WatchEnd, WatchHandle, WatchOptions } from './watch.js';
