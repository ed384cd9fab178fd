import * as v from 'valibot';
import { ConfetdError, messageOf, parseUnixUrl } from '../../lib/index.ts';
import type { SendHttp } from '../../lib/io/index.ts';
import { parseJson } from '../../lib/text/index.ts';
import { connectError } from '../../store/transport/index.ts';
import { CLIENT_URLS_HEADER } from '../peer-api.ts';

/** The URLs of a cluster's members. */
export interface MemberUrls {
  readonly peerUrls: readonly string[];
  /** Excludes learners, which reject most requests. */
  readonly clientUrls: readonly string[];
  /** Whether every member has published its client URLs; it does that when it starts for the first time. */
  readonly isComplete: boolean;
  readonly clusterId: string | undefined;
}

/** The functions that send HTTP requests to members. */
export interface HttpSenders {
  /** For peer URLs. */
  readonly send: SendHttp;
  /** For client URLs, if their TLS settings differ from those of `send`. */
  readonly sendToClientUrl?: SendHttp;
}

const TIMEOUT_MS = 5_000;
const CLUSTER_ID_TIMEOUT_MS = 1_000;
const CLUSTER_ID_HEADER = 'x-etcd-cluster-id';

/** Unix sockets are left out: their paths mean something only on the member's host. */
const MemberUrlList = v.pipe(
  v.array(v.string()),
  v.filterItems((url) => parseUnixUrl(url) === undefined),
  v.everyItem(isHttpUrl),
);
/** The response of `/members`. Client URLs are validated only where they are used, which excludes learners. */
const MemberList = v.array(
  v.object({
    peerURLs: MemberUrlList,
    clientURLs: v.optional(v.unknown()),
    isLearner: v.optional(v.unknown()),
  }),
);

/**
 * Requests the member list from all peer URLs, as etcd's proxy does. The first valid response wins; with `clusterId`,
 * only members of that cluster count.
 * @throws `unavailable` with the reason of each failure.
 */
export async function fetchMembers(
  peerUrls: readonly string[],
  { send, sendToClientUrl = send }: HttpSenders,
  signal: AbortSignal,
  clusterId?: string,
): Promise<MemberUrls> {
  const done = new AbortController();
  const either = AbortSignal.any([signal, done.signal]);
  const fetchFrom = async (peerUrl: string): Promise<MemberUrls> => {
    try {
      const url = new URL('/members', peerUrl);
      const response = await send({ method: 'GET', url, timeoutMs: TIMEOUT_MS }, either);
      if (response === undefined) throw new Error(`no response within ${TIMEOUT_MS / 1000} s`);
      const singleMemberUrls = response.headers[CLIENT_URLS_HEADER]?.toString();
      if (response.status !== 200 && singleMemberUrls === undefined)
        throw new Error(`status ${response.status} instead of a list of members`);
      const members =
        singleMemberUrls === undefined
          ? { ...parseMembers(response.text), clusterId: response.headers[CLUSTER_ID_HEADER]?.toString() }
          : await fetchSingleMember(peerUrl, singleMemberUrls, sendToClientUrl, either);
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
    return await Promise.any(peerUrls.map(fetchFrom));
  } catch (error) {
    const reasons = error instanceof AggregateError ? error.errors.map(messageOf) : [messageOf(error)];
    throw new ConfetdError('unavailable', reasons.join('; '), { cause: error });
  } finally {
    done.abort();
  }
}

/**
 * The peer port of a single-member cluster reports only its client URLs, in `header`. The cluster ID comes from its
 * client port, unless the v2 API is disabled there.
 */
async function fetchSingleMember(
  peerUrl: string,
  header: string,
  send: SendHttp,
  signal: AbortSignal,
): Promise<MemberUrls> {
  const clientUrls = parse(MemberUrlList, header.split(',').map(decodeURIComponent)).map(withClientPort);
  const url = new URL('/v2/members', clientUrls[0]);
  const response = await send({ method: 'GET', url, timeoutMs: CLUSTER_ID_TIMEOUT_MS }, signal).catch(
    () => undefined,
  );
  const clusterId = response?.headers[CLUSTER_ID_HEADER]?.toString();
  return { peerUrls: [peerUrl], clientUrls, isComplete: true, clusterId };
}

function parseMembers(text: string): Omit<MemberUrls, 'clusterId'> {
  const members = parse(MemberList, parseJson(text));
  const peerUrls = members.flatMap(({ peerURLs }) => peerURLs);
  if (peerUrls.length === 0) throw invalidMemberList();
  const voters = members.filter(({ isLearner }) => isLearner !== true);
  return {
    peerUrls,
    clientUrls: voters
      .flatMap(({ clientURLs }) => parse(MemberUrlList, clientURLs ?? []))
      .map(withClientPort),
    isComplete: members.every(({ clientURLs }) => clientURLs !== undefined),
  };
}

function parse<Schema extends v.GenericSchema>(schema: Schema, value: unknown): v.InferOutput<Schema> {
  const result = v.safeParse(schema, value);
  if (!result.success) throw invalidMemberList();
  return result.output;
}

/** Adds etcd's client port to a URL without a port. */
function withClientPort(url: string): string {
  return url.replace(/^(https?:\/\/(?:\[[^\]]*\]|[^:[\]]+?))\/?$/, '$1:2379');
}

/** Whether this is the URL of a member, without a path. */
export function isHttpUrl(url: string): boolean {
  return /^https?:\/\/[^/?#@\s]+\/?$/.test(url) && URL.canParse(url);
}

function invalidMemberList(): Error {
  return new Error('the response is not a list of members: expected the peer URL of a member');
}
