import type { ReportedStatus } from '../../fleet/index.js';
import type { ByteString, KeyRange } from '../../lib/index.js';
import { authorText } from '../../lib/text/index.js';
import type * as etcd from '../../proto/generated/etcd_kv.js';
import type { RangeResponse } from '../../proto/generated/etcd_rpc.js';
import type { ChangeOrigin, ChangesResponse, KeyChange } from '../../proto/generated/history.js';
import type { ChangedKey, RenderStatusResponse } from '../../proto/generated/render.js';
import { fromBase64, toBase64 } from '../model/bytes.js';
import { call, type Json } from './gateway.js';

/** What the renderer of the serving host has done. */
export interface LocalStatus extends ReportedStatus {
  readonly revision: number;
  /** Its name among the hosts that report; '' if it isn't one of them. */
  readonly reportedAs: string;
}

/** An integer of the gateway's JSON. */
export const number = (text: string | undefined): number => Number(text ?? 0);

export async function renderStatus(): Promise<LocalStatus> {
  const status = await call<RenderStatusResponse>('/render/status');
  return {
    revision: number(status.source_revision),
    reportedAs: status.reported_as ?? '',
    sourceError: status.source_error ?? '',
    configErrors: [...(status.config_errors ?? [])],
    sensitiveSubtrees: [...(status.sensitive_subtrees ?? [])],
    resources: (status.resources ?? []).map((resource) => ({
      dest: resource.dest ?? '',
      state: resource.state ?? '',
      appliedRevision: number(resource.applied_revision),
      lastError: resource.last_error ?? '',
      waiting: resource.waiting ?? '',
      subtrees: [...(resource.subtrees ?? [])],
      cause: resource.cause && {
        revision: number(resource.cause.revision),
        at: 0,
        count: 0,
        keys: (resource.cause.keys ?? []).map(changedKey),
      },
    })),
  };
}

export function changedKey({ key, revision, deleted, author, changed_at }: Json<ChangedKey>): ChangedKey {
  return {
    key: key ?? '',
    revision: number(revision),
    deleted: deleted === true,
    author: author ?? '',
    changedAt: number(changed_at),
  };
}

/** One change of one key. */
export interface Change {
  readonly key: ByteString;
  readonly revision: number;
  readonly kind: 'put' | 'deleted' | 'lease ended';
  /** Undefined for a deletion. */
  readonly value: ByteString | undefined;
  /** Undefined if the key didn't exist. */
  readonly previous: ByteString | undefined;
  /** Unix time in milliseconds by the clock of the member that made the change; undefined if it isn't known. */
  readonly at: number | undefined;
  readonly author: string;
}

/** A page of a history, and where it continues. */
export interface History {
  readonly changes: readonly Change[];
  readonly next: object | undefined;
  /** Older changes were compacted. */
  readonly isCompacted: boolean;
}

/** The newest changes of a range up to a revision (0: the newest), or those after `next`. */
export async function changesOf(
  range: KeyRange,
  limit: number,
  next?: object,
  revision = 0,
): Promise<History> {
  const request = { ...rangeRequest(range), limit, revision, ...(next === undefined ? {} : { next }) };
  const answer = await call<ChangesResponse>('/history/changes', request);
  return {
    changes: (answer.changes ?? []).map(changeOf),
    next: answer.next,
    isCompacted: number(answer.compact_revision) > 0,
  };
}

const KINDS = { PUT: 'put', DELETE: 'deleted', LEASE_END: 'lease ended' } as const;

function changeOf({ kind = 'PUT', key, revision, value, previous_value, origin }: Json<KeyChange>): Change {
  return {
    kind: KINDS[kind as keyof typeof KINDS],
    key: fromBase64(key),
    revision: number(revision),
    value: value === undefined ? undefined : fromBase64(value),
    previous: previous_value === undefined ? undefined : fromBase64(previous_value),
    at: origin?.time_ms === undefined ? undefined : number(origin.time_ms),
    author: authorOf(origin),
  };
}

function authorOf(origin: Json<ChangeOrigin> | undefined): string {
  if (origin === undefined) return '';
  const { user = '', certificate = '', member_name, by_member: byMember = false } = origin;
  return authorText({ user, certificate, byMember, member: member_name ?? 'a former member' });
}

/** A key as it is now. */
export interface KeyValue {
  readonly key: ByteString;
  readonly value: ByteString;
  readonly modRevision: number;
}

export interface Range {
  readonly pairs: readonly KeyValue[];
  /** Number of keys in the range. */
  readonly count: number;
  /** There are more keys in the range. */
  readonly hasMore: boolean;
}

/** Reads a range from the state of the serving member, and its revision. `limit` 0: everything. */
export async function rangeOf(
  range: KeyRange,
  limit = 0,
  keysOnly = false,
): Promise<Range & { readonly revision: number }> {
  const request = { ...rangeRequest(range), limit, keys_only: keysOnly };
  const found = await call<RangeResponse>('/kv/range', request);
  return { ...foundRange(found), revision: number(found.header?.revision) };
}

/** Reads several ranges with one request. */
export async function readAll(ranges: readonly KeyRange[], countOnly = false): Promise<readonly Range[]> {
  if (ranges.length === 0) return [];
  const success = ranges.map((range) => ({
    request_range: { ...rangeRequest(range), count_only: countOnly },
  }));
  return (await transact({ success })).found;
}

/** Runs a transaction whose reads, if it has any, are in `found`. */
export async function transact(
  request: object,
): Promise<{ readonly isDone: boolean; readonly found: readonly Range[] }> {
  const { succeeded = false, responses = [] } = await call<{
    succeeded: boolean;
    responses: { responseRange: RangeResponse }[];
  }>('/kv/txn', request);
  return { isDone: succeeded, found: responses.map(({ response_range = {} }) => foundRange(response_range)) };
}

export function rangeRequest({ key, end }: KeyRange) {
  return { key: toBase64(key), range_end: toBase64(end), serializable: true };
}

function foundRange({ kvs = [], count, more = false }: Json<RangeResponse>): Range {
  return { pairs: kvs.map(keyValueOf), count: number(count), hasMore: more };
}

function keyValueOf({ key, value, mod_revision }: Json<etcd.KeyValue>): KeyValue {
  return { key: fromBase64(key), value: fromBase64(value), modRevision: number(mod_revision) };
}
