import * as v from 'valibot';
import type { UserCredentials } from '../../client/index.ts';
import { messageOf, SHARED_KEYS_HEADER } from '../../lib/index.ts';
import { withDeadline } from '../../lib/io/index.ts';
import {
  basicAuthorization,
  HttpNodes,
  type HttpNodesOptions,
  type NodeResponse,
  parseBody,
} from '../http-nodes.ts';
import { describeResponse, isV2, lacksV2 } from './v2-store.ts';

/** Which of etcd's APIs may have keys on a server. */
export type Keyspaces =
  /** confetd: both APIs show the same keys. */
  | 'shared'
  /** etcd 2. */
  | 'v2'
  /** etcd 3 with --enable-v2: each API has its own keys. */
  | 'both'
  /** etcd 3.0 to 3.5 without --enable-v2: it may have v2 keys that it doesn't serve. */
  | 'v2 disabled'
  /** etcd 3.6 or later, which can't have v2 keys. */
  | 'v3';

const VERSION_RESPONSE = v.object({ etcdserver: v.string() });

/** Limits the wait for the other nodes if one has its v2 API disabled. */
const PROBE_TIMEOUT_MS = 5_000;

/**
 * Probes all nodes concurrently, because each has its own --enable-v2. Rejects with their errors if all probes fail.
 */
export async function detectKeyspaces(
  nodes: readonly string[],
  options: HttpNodesOptions,
  credentials: UserCredentials | undefined,
  signal: AbortSignal,
): Promise<Keyspaces> {
  const socket = nodes.find((node) => /^unixs?:/i.test(node));
  if (socket !== undefined) throw new Error(`the v2 API isn't read through ${socket}: use --backend etcdv3`);
  const clients = nodes.map((node) => ({ node, http: new HttpNodes([node], options) }));
  const done = new AbortController();
  const probes = clients.map(({ node, http }) =>
    withDeadline(options.clock, PROBE_TIMEOUT_MS, AbortSignal.any([signal, done.signal]), (deadline) =>
      probe(http, credentials, deadline).catch((error: unknown) => {
        throw deadline.aborted ? new Error(`${node}: ${messageOf(error)}`, { cause: error }) : error;
      }),
    ),
  );
  try {
    return await Promise.any(
      probes.map(async (pending) => {
        const keyspaces = await pending;
        if (keyspaces === 'v2 disabled') throw new Error(keyspaces);
        return keyspaces;
      }),
    );
  } catch {
    const results = await Promise.allSettled(probes);
    const errors = results.flatMap((result): unknown[] =>
      result.status === 'rejected' ? [result.reason] : [],
    );
    if (errors.length < nodes.length) return 'v2 disabled';
    throw new Error(errors.map(messageOf).join('; '), { cause: errors.at(-1) });
  } finally {
    done.abort();
    for (const { http } of clients) http.close();
  }
}

async function probe(
  http: HttpNodes,
  credentials: UserCredentials | undefined,
  signal: AbortSignal,
): Promise<Keyspaces> {
  const headers = basicAuthorization(credentials);
  const unclear = (response: NodeResponse): string =>
    `doesn't say whether it has v2 keys (${describeResponse(response)}): if the keys are in the v3 API, use --backend etcdv3`;
  const failoverReason = (response: NodeResponse): string | undefined =>
    response.status >= 500 ? `it ${unclear(response)}` : undefined;
  const version = await http.send({ path: '/version', headers, failoverReason }, signal);
  if (version.headers[SHARED_KEYS_HEADER] !== undefined) return 'shared';
  const [major = 0, minor = 0] =
    parseBody(VERSION_RESPONSE, version)?.etcdserver.split('.').map(Number) ?? [];
  const keys = await http.send({ path: '/v2/keys/', headers, failoverReason }, signal);
  if (isV2(keys)) return major >= 3 ? 'both' : 'v2';
  if (lacksV2(keys)) return major > 3 || minor >= 6 ? 'v3' : 'v2 disabled';
  throw new Error(`${keys.node} ${unclear(keys)}`);
}
