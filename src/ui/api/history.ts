import type { ByteString, KeyRange } from '../../lib/index.ts';
import type { NamedAuthor } from '../../lib/text/index.ts';
import type { ChangeOrigin, ChangesResponse, KeyChange } from '../../proto/generated/history.ts';
import type { EveryField } from '../../proto/index.ts';
import { fromBase64 } from './bytes.ts';
import { call, type GatewayJson, toNumber } from './gateway.ts';
import { rangeRequest } from './kv.ts';

/** One change of one key. */
export interface HistoryChange {
  readonly key: ByteString;
  readonly revision: number;
  readonly kind: 'put' | 'deleted' | 'lease ended';
  /** Undefined for a deletion. */
  readonly value: ByteString | undefined;
  /** Undefined if the key didn't exist. */
  readonly previous: ByteString | undefined;
  /** Unix time in milliseconds by the clock of the member that made the change; undefined if it isn't known. */
  readonly at: number | undefined;
  /** Undefined if it isn't known. */
  readonly author: NamedAuthor | undefined;
  /** The author's message; empty if there is none. */
  readonly message: string;
}

/** One page of the history of a key range. `cursor` fetches the next, older page; it is undefined on the last page. */
export interface HistoryPage {
  readonly changes: readonly HistoryChange[];
  readonly cursor: object | undefined;
  /** Changes up to this revision were compacted; 0 if none were. */
  readonly compactRevision: number;
  /** The store's revision when the page was read. */
  readonly revision: number;
}

/**
 * Fetches up to `limit` changes of a range, newest first. Starts at `cursor` if given, otherwise at `revision` (0 for
 * the current one), and ends after `since`.
 */
export async function fetchHistory(
  range: KeyRange,
  limit: number,
  {
    cursor,
    revision = 0,
    since = 0,
  }: { cursor?: object | undefined; revision?: number; since?: number } = {},
): Promise<HistoryPage> {
  const request = { ...rangeRequest(range), limit, revision, since, next: cursor };
  const response = await call<ChangesResponse>('/history/changes', request);
  return {
    changes: (response.changes ?? []).map(toChange),
    cursor: response.next,
    compactRevision: toNumber(response.compact_revision),
    revision: toNumber(response.header?.revision),
  };
}

const KINDS = { PUT: 'put', DELETE: 'deleted', LEASE_END: 'lease ended' } as const;

function toChange({
  kind = 'PUT',
  key,
  revision,
  value,
  previous_value,
  origin,
}: GatewayJson<KeyChange>): HistoryChange {
  return {
    kind: KINDS[kind as keyof typeof KINDS],
    key: fromBase64(key),
    revision: toNumber(revision),
    value: value === undefined ? undefined : fromBase64(value),
    previous: previous_value === undefined ? undefined : fromBase64(previous_value),
    at: origin?.time_ms === undefined ? undefined : toNumber(origin.time_ms),
    author: origin && toAuthor(origin),
    message: origin?.message ?? '',
  } satisfies EveryField<KeyChange, 'previousValue' | 'origin'>;
}

function toAuthor(origin: GatewayJson<ChangeOrigin>): NamedAuthor {
  const { user = '', certificate = '', account, member_name, by_member: isInternal = false } = origin;
  return {
    user,
    certificate,
    account,
    isInternal,
    member: member_name ?? 'a removed member',
  } satisfies EveryField<ChangeOrigin, 'timeMs' | 'memberName' | 'byMember' | 'message' | 'byApply'>;
}
