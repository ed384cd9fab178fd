import { Client, type ClientOptions } from '../../client/index.ts';
import type { Clock, Log, Random } from '../../lib/io/index.ts';
import type { EtcdSpec } from '../etcd/source.ts';
import { nodeFinder } from '../srv.ts';

/** Longer than it takes to detect a hung member, so that time remains to try the next one. */
const REQUEST_TIMEOUT_MS = 15_000;

/** Creates a client with the defaults of the source. */
export function sourceClient(options: ClientOptions): Client {
  return new Client({
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
    connectAdvice: 'start the store, or take the keys from elsewhere with --backend, such as env',
    ...options,
  });
}

/** Implements `openClusterClient` of the registry. */
export async function openClient(
  { endpoints, srv, credentials, tls, timing = {} }: EtcdSpec,
  { clock, random, log }: { readonly clock: Clock; readonly random: Random; readonly log: Log },
): Promise<Client> {
  const { dialTimeoutMs, readTimeoutMs } = timing;
  return sourceClient({
    endpoints,
    findEndpoints: nodeFinder(srv, clock),
    clock,
    random,
    ...(dialTimeoutMs === undefined ? {} : { dialTimeoutMs }),
    ...(readTimeoutMs === undefined ? {} : { requestTimeoutMs: readTimeoutMs }),
    ...(credentials === undefined ? {} : { credentials }),
    ...(tls === undefined ? {} : { tls: await (await import('../tls.ts')).openTls(tls, { clock, log }) }),
  });
}
