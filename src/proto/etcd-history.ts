// `History.Changes` for etcd, which lacks that service: the same pages, from reads of earlier revisions and from watches.

import { ConfetdError, codeOf } from '../lib/index.ts';
import type { Clock } from '../lib/io/index.ts';
import type { KeyValue } from './generated/etcd_kv.ts';
import type { RangeRequest, RangeResponse, WatchResponse } from './generated/etcd_rpc.ts';
import type {
  ChangeCursor,
  ChangesRequest,
  ChangesResponse,
  KeyChange,
  KeyChange_Kind,
} from './generated/history.ts';

/** A client of etcd. */
export interface EtcdReader {
  readonly clock: Clock;
  /** Such as `3.6.17`. */
  version(): Promise<string>;
  range(request: Partial<RangeRequest>): Promise<RangeResponse>;
  /** Watches on a stream of its own, with previous values. `receive` also gets progress and the cancellation. */
  watch(
    request: { readonly key: Buffer; readonly rangeEnd: Buffer; readonly startRevision: number },
    listener: { readonly receive: (response: WatchResponse) => void; readonly fail: (error: Error) => void },
  ): { requestProgress(): void; close(): void };
}

export interface SearchedChanges extends ChangesResponse {
  /** On the last page: etcd may have further changes up to this revision, which weren't searched. */
  readonly unsearchedRevision?: number;
}

/** For a watch, etcd reads every later change of every key, and serves no write meanwhile. */
export const MAX_SEARCHED_REVISIONS = 100_000;
const FIRST_WINDOW = 1_000;
const MAX_PAGE_CHANGES = 1_000;
const MAX_PAGE_BYTES = 1024 * 1024;
const WATCH_TIMEOUT_MS = 30_000;
/** etcd ignores a request for progress until the watch has caught up. */
const PROGRESS_INTERVAL_MS = 25;
/** These versions may report progress ahead of pending events, so the end of a search can't be recognized. */
const UNRELIABLE_PROGRESS = /^3\.(?:[0-4]\.|5\.(?:\d|1[0-2])$)/;

// Importing the enum would load the schemas in every run.
const PUT: KeyChange_Kind.PUT = 0;
const DELETE: KeyChange_Kind.DELETE = 1;

interface Found {
  readonly change: KeyChange;
  /** `sub` counts the changes of the range within the revision. */
  readonly position: ChangeCursor;
}

/**
 * Reads one page of changes, the newest first. They have no origin, and the end of a lease is a deletion. The versions
 * of a single key are followed back to its creation; anything else is found only in the last
 * {@link MAX_SEARCHED_REVISIONS}. Watches are costly, so a page may end although there is no further change: when it is
 * full, at the creation of a single key, or, on the first page of a missing key, after one window. Rejects with etcd's
 * errors.
 */
export async function searchChanges(etcd: EtcdReader, request: ChangesRequest): Promise<SearchedChanges> {
  const { key, rangeEnd, revision, serializable, next } = request;
  const { header } = await etcd.range({ key, revision: next ? 0 : revision, serializable, countOnly: true });
  const current = header?.revision ?? 0;
  const compactRevision = await findCompaction(etcd, key);
  const before = next ?? { revision: (revision || current) + 1, sub: 0 };
  const search = changesBefore(etcd, request, before, { current, compacted: compactRevision });
  const limit = Math.min(request.limit || MAX_PAGE_CHANGES, MAX_PAGE_CHANGES);
  const changes: KeyChange[] = [];
  const page = { header, changes, compactRevision };
  let [last, bytes, hasWatched] = [before, 0, false];
  for (;;) {
    const step = await search.next();
    if (step.done) return { ...page, next: undefined, unsearchedRevision: step.value };
    const isFull = changes.length === limit || bytes > MAX_PAGE_BYTES;
    if ('watchBefore' in step.value) {
      const isEnough = rangeEnd.length === 0 && (changes.length > 0 || (hasWatched && next === undefined));
      if (isFull || isEnough) return { ...page, next: step.value.watchBefore };
      hasWatched = true;
      continue;
    }
    if (isFull) return { ...page, next: last };
    changes.push(step.value.change);
    bytes += bytesOf(step.value);
    last = step.value.position;
  }
}

/**
 * Yields the changes, and announces each watch before it is opened. Returns the revision up to which nothing was
 * searched; 0 if the search has reached `since` or the start of the history.
 */
async function* changesBefore(
  etcd: EtcdReader,
  range: Pick<ChangesRequest, 'key' | 'rangeEnd' | 'since'>,
  start: ChangeCursor,
  { current, compacted }: { readonly current: number; readonly compacted: number },
): AsyncGenerator<Found | { readonly watchBefore: ChangeCursor }, number, undefined> {
  const { key, rangeEnd, since } = range;
  const read = async (revision: number) => (await etcd.range({ key, revision, serializable: true })).kvs[0];
  // Revision 1 is the empty store.
  const oldest = Math.max(compacted, since, 1);
  let horizon: number | undefined;
  let before = start;
  for (let window = FIRST_WINDOW; ; window *= 10) {
    let version = rangeEnd.length === 0 && newest(before) > oldest ? await read(newest(before)) : undefined;
    while (version !== undefined) {
      if (version.modRevision <= oldest) return 0;
      const previous: KeyValue | undefined =
        version.version > 1 ? await read(version.modRevision - 1) : undefined;
      before = { revision: version.modRevision, sub: 0 };
      yield { change: toChange(version, previous), position: before };
      version = previous;
    }
    if (newest(before) <= oldest) return 0;
    horizon ??= UNRELIABLE_PROGRESS.test(await etcd.version()) ? current : current - MAX_SEARCHED_REVISIONS;
    if (newest(before) <= horizon) return newest(before);
    yield { watchBefore: before };
    const from = Math.max(oldest, horizon, newest(before) - window) + 1;
    const { found, isComplete } = await watchWindow(etcd, range, from, before);
    yield* found.toReversed();
    before = isComplete || found[0] === undefined ? { revision: from, sub: 0 } : found[0].position;
  }
}

/** The newest revision that may have a change before the position. */
function newest({ revision, sub }: ChangeCursor): number {
  return sub > 0 ? revision : revision - 1;
}

/** Finds the changes from a revision to a position, the oldest first. Of more than a page, it keeps the newest. */
async function watchWindow(
  etcd: EtcdReader,
  { key, rangeEnd }: Pick<ChangesRequest, 'key' | 'rangeEnd'>,
  startRevision: number,
  before: ChangeCursor,
): Promise<{ readonly found: readonly Found[]; readonly isComplete: boolean }> {
  const found: Found[] = [];
  let [bytes, isComplete] = [0, true];
  let position: ChangeCursor = { revision: 0, sub: 0 };
  await watchUntil(etcd, { key, rangeEnd, startRevision }, (response) => {
    const { events, header, created, canceled, cancelReason } = response;
    if (canceled) throw cancellation(cancelReason);
    for (const { kv, prevKv } of events) {
      if (kv === undefined) continue;
      const { modRevision: revision } = kv;
      position = { revision, sub: revision === position.revision ? position.sub + 1 : 0 };
      if (revision > before.revision || (revision === before.revision && position.sub >= before.sub))
        return true;
      const one = { change: toChange(kv, prevKv), position };
      found.push(one);
      bytes += bytesOf(one);
      while (found.length > MAX_PAGE_CHANGES + 1 || (found.length > 2 && bytes > 4 * MAX_PAGE_BYTES)) {
        bytes -= bytesOf(found.shift());
        isComplete = false;
      }
    }
    const isProgress = events.length === 0 && !created;
    return isProgress && (header?.revision ?? 0) >= newest(before);
  });
  return { found, isComplete };
}

/** Returns 0 if nothing was compacted. Only the cancellation of a watch names that revision. */
async function findCompaction(etcd: EtcdReader, key: Buffer): Promise<number> {
  try {
    await etcd.range({ key, revision: 1, serializable: true, countOnly: true });
    return 0;
  } catch (error) {
    if (codeOf(error) !== 'out_of_range') throw error;
  }
  const request = { key, rangeEnd: Buffer.alloc(0), startRevision: 1 };
  const { compactRevision, cancelReason } = await watchUntil(etcd, request, ({ canceled }) => canceled);
  if (compactRevision === 0) throw cancellation(cancelReason);
  return compactRevision;
}

/** Resolves with the first response for which `isLast` returns true. */
async function watchUntil(
  etcd: EtcdReader,
  request: Parameters<EtcdReader['watch']>[0],
  isLast: (response: WatchResponse) => boolean,
): Promise<WatchResponse> {
  const { clock } = etcd;
  const deadlineMs = clock.monotonicMs() + WATCH_TIMEOUT_MS;
  let stop = (): void => {};
  return await new Promise<WatchResponse>((resolve, fail) => {
    const receive = (response: WatchResponse): void => {
      try {
        if (isLast(response)) resolve(response);
      } catch (error) {
        fail(error);
      }
    };
    const watch = etcd.watch(request, { receive, fail });
    const poll = (): void => {
      if (clock.monotonicMs() > deadlineMs) {
        const within = `within ${WATCH_TIMEOUT_MS / 1000} s`;
        fail(new ConfetdError('deadline_exceeded', `etcd didn't send the changes ${within}: compact it`));
        return;
      }
      watch.requestProgress();
      timer = clock.schedule(PROGRESS_INTERVAL_MS, poll);
    };
    let timer = clock.schedule(PROGRESS_INTERVAL_MS, poll);
    stop = () => {
      timer.cancel();
      watch.close();
    };
  }).finally(() => stop());
}

/** etcd gives no reason for a compaction. */
function cancellation(reason: string): ConfetdError {
  return new ConfetdError('failed_precondition', reason || 'the history was compacted meanwhile: try again');
}

/** The event of a deletion has no version. */
function toChange({ key, modRevision, version, value }: KeyValue, previous: KeyValue | undefined): KeyChange {
  return {
    kind: version === 0 ? DELETE : PUT,
    key,
    revision: modRevision,
    value: version === 0 ? undefined : value,
    previousValue: previous?.value,
    origin: undefined,
  };
}

function bytesOf(found: Found | undefined): number {
  return (found?.change.value?.length ?? 0) + (found?.change.previousValue?.length ?? 0);
}
