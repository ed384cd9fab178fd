/**
 * A client for etcd's v3 API and for confetd's own services, over gRPC. confetctl, the etcd backend and the hosts' status reports (fleet/) use it.
 *
 * - A read fails over to the next endpoint. A write whose outcome is unknown is never sent again.
 * - A watch resumes after a broken stream without gaps or duplicates. It ends if its revision was compacted, or if the
 *   cluster was replaced or restored from a backup.
 * - A watch whose stream has fallen silent is opened again on a new connection (watch-monitor.ts).
 * - The client logs in on each connection, and again when the server rejects its token.
 * - grpc-js is loaded only when the first connection is needed.
 *
 * Start with `Client` in client.ts. pool.ts chooses the endpoint and retries; connection.ts is the channel to one endpoint.
 */

export { type ChangeMessage, Client } from './client.ts';
export type { Method, UserCredentials } from './connection.ts';
export { importClient, importTlsOptions } from './lazy.ts';
export type { CallKind, ClientOptions } from './pool.ts';
export { diagnoseTlsFailure } from './tls-diagnosis.ts';
export { type TlsOptions, tlsOptions } from './tls-options.ts';
export type { WatchEnd, WatchHandle, WatchListener, WatchOptions } from './watch.ts';
