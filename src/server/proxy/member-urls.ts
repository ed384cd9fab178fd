import { ConfetdError, messageOf } from '../../lib/index.js';
import type { SendHttp } from '../../lib/io/index.js';
import { fieldsOf, parseJson } from '../../lib/text/index.js';
import { connectError } from '../../store/transport/index.js';
import { CLIENT_URLS_HEADER } from '../peer-api.js';

/** The URLs of a cluster's members. */
export interface MemberUrls {
  readonly peerUrls: readonly string[];
  /** Without those of learners, which refuse most requests. */
  readonly clientUrls: readonly string[];
  /** Whether every member has published its client URLs; it does that when it starts for the first time. */
  readonly isComplete: boolean;
  readonly clusterId: string | undefined;
}

export interface Senders {
  /** For peer URLs. */
  readonly send: SendHttp;
  /** For client URLs, if their TLS settings differ from those of `send`. */
  readonly sendToClientUrl?: SendHttp;
}

const TIMEOUT_MS = 5_000;
const CLUSTER_ID_TIMEOUT_MS = 1_000;
const CLUSTER_ID_HEADER = 'x-etcd-cluster-id';

/**
 * Asks the members for the list of all members, at their peer URLs, as etcd's proxy does. The first valid response
 * counts; with `clusterId`, only of members of that cluster. Rejects with `unavailable` and the reason of each failure.
 */
export async function askForMembers(
  peerUrls: readonly string[],
  { send, sendToClientUrl = send }: Senders,
  signal: AbortSignal,
  clusterId?: string,
): Promise<MemberUrls> {
  const enough = new AbortController();
  const either = AbortSignal.any([signal, enough.signal]);
  const ask = async (peerUrl: string): Promise<MemberUrls> => {
    try {
      const url = new URL('/members', peerUrl);
      const response = await send({ method: 'GET', url, timeoutMs: TIMEOUT_MS }, either);
      if (response === undefined) throw new Error(`no response within ${TIMEOUT_MS / 1000} s`);
      const lone = response.headers[CLIENT_URLS_HEADER]?.toString();
      if (response.status !== 200 && lone === undefined)
        throw new Error(`status ${response.status} instead of a list of members`);
      const members =
        lone === undefined
          ? { ...parseMembers(response.text), clusterId: response.headers[CLUSTER_ID_HEADER]?.toString() }
          : await loneMember(peerUrl, lone, sendToClientUrl, either);
      const reported = members.clusterId;
      if (clusterId !== undefined && reported !== undefined && reported !== clusterId) {
        throw new Error(
          `this member belongs to the cluster ${reported}, but this proxy uses the cluster ${clusterId}: to change the cluster, stop confetd and delete the directory proxy in its data directory`,
        );
      }
      return members;
    } catch (error) {
      throw connectError(peerUrl, error);
    }
  };
  try {
    return await Promise.any(peerUrls.map(ask));
  } catch (error) {
    const reasons = error instanceof AggregateError ? error.errors.map(messageOf) : [messageOf(error)];
    throw new ConfetdError('unavailable', reasons.join('; '), { cause: error });
  } finally {
    enough.abort();
  }
}

/**
 * A lone member's peer port tells only its client URLs, in `header`. The cluster ID comes from its client port, unless the
 * v2 API is off there.
 */
async function loneMember(
  peerUrl: string,
  header: string,
  send: SendHttp,
  signal: AbortSignal,
): Promise<MemberUrls> {
  const clientUrls = urlsOf(header.split(',').map(decodeURIComponent)).map(withClientPort);
  const url = new URL('/v2/members', clientUrls[0]);
  const response = await send({ method: 'GET', url, timeoutMs: CLUSTER_ID_TIMEOUT_MS }, signal).catch(
    () => undefined,
  );
  const clusterId = response?.headers[CLUSTER_ID_HEADER]?.toString();
  return { peerUrls: [peerUrl], clientUrls, isComplete: true, clusterId };
}

function parseMembers(text: string): Omit<MemberUrls, 'clusterId'> {
  const members = parseJson(text);
  if (!Array.isArray(members) || members.length === 0) throw notMembers();
  const [peerUrls, clientUrls]: [string[], string[]] = [[], []];
  let isComplete = true;
  for (const member of members as readonly unknown[]) {
    const { peerURLs, clientURLs, isLearner } = fieldsOf(member);
    peerUrls.push(...urlsOf(peerURLs));
    if (clientURLs === undefined) isComplete = false;
    if (isLearner !== true) clientUrls.push(...urlsOf(clientURLs ?? []).map(withClientPort));
  }
  if (peerUrls.length === 0) throw notMembers();
  return { peerUrls, clientUrls, isComplete };
}

function urlsOf(value: unknown): readonly string[] {
  const isValid = (url: unknown): url is string => typeof url === 'string' && isHttpUrl(url);
  if (!Array.isArray(value) || !value.every(isValid)) throw notMembers();
  return value;
}

/** Adds etcd's client port to a URL without a port. */
function withClientPort(url: string): string {
  return url.replace(/^(https?:\/\/(?:\[[^\]]*\]|[^:[\]]+?))\/?$/, '$1:2379');
}

/** Whether this is the URL of a member, without a path. */
export function isHttpUrl(url: string): boolean {
  return /^https?:\/\/[^/?#@\s]+\/?$/.test(url) && URL.canParse(url);
}

function notMembers(): Error {
  return new Error('the response is not a list of members: expected the peer URL of a member');
}
