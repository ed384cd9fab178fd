import { APPLY_MARK, type Sliced, toByteString, toBytes, withoutApplyMark } from '../../../lib/index.ts';
import {
  type ChangesRequest,
  type ChangesResponse,
  type KeyChange,
  KeyChange_Kind,
} from '../../../proto/generated/history.ts';
import { getMember } from '../../cluster/index.ts';
import {
  type Origin,
  type ReadView,
  type RowReads,
  readChanges,
  type Store,
  type StoredChange,
  searchTime,
} from '../../mvcc/index.ts';
import { revisionHeader } from '../apply/convert.ts';

/** Reads one page of the changes of a key or a range. Rejects like {@link Store.range}. */
export async function readKeyHistory(
  store: Store,
  request: ChangesRequest,
  nowMs: number,
): Promise<ChangesResponse> {
  const { key, rangeEnd, revision, next, limit, since, timeMs } = request;
  store.checkRevision(revision);
  const compacted = store.compactedRevision;
  // The search ends at `since` as it does at a compaction.
  const source = { rows: store.tables, compacted: Math.max(compacted, Math.min(since, store.revision)) };
  const query = {
    key: toByteString(key),
    end: toByteString(rangeEnd),
    before: next ?? { revision: (revision || store.revision) + 1, sub: 0 },
    limit,
  };
  return await store.withReadView(function* (view: ReadView): Sliced<ChangesResponse> {
    const page = yield* readChanges(source, query, view.budget);
    const timePosition =
      timeMs === undefined
        ? undefined
        : yield* searchTime({ rows: store.tables, compacted }, view.revision, { timeMs, nowMs }, view.budget);
    const members = view.table('members');
    return {
      header: revisionHeader(view.revision),
      changes: page.changes.map((change) => toKeyChange(change, members)),
      next: page.next,
      compactRevision: compacted,
      timePosition,
    };
  });
}

function toKeyChange(change: StoredChange, members: RowReads): KeyChange {
  const { key, revision, value, previous, expired, origin } = change;
  const deleted = expired ? KeyChange_Kind.LEASE_END : KeyChange_Kind.DELETE;
  return {
    kind: value === undefined ? deleted : KeyChange_Kind.PUT,
    key: toBytes(key),
    revision,
    value,
    previousValue: previous,
    origin: origin && toRpcOrigin(origin, members),
  };
}

function toRpcOrigin({ isInternal, message, ...origin }: Origin, members: RowReads): KeyChange['origin'] {
  return {
    ...origin,
    message: withoutApplyMark(message),
    ...(message?.endsWith(APPLY_MARK) && { byApply: true }),
    byMember: isInternal,
    memberName: getMember(members, origin.member)?.name ?? '',
  };
}
