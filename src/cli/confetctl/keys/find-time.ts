// Turns a time into revisions. The member narrows them down, and the times of the user's own changes decide the rest.

import type { Client } from '../../../client/index.ts';
import { undefinedFor } from '../../../lib/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import { ChangesRequest, HistoryService, type TimePosition } from '../../../proto/generated/history.ts';
import { failure } from '../../exit-error.ts';
import { localTime } from '../../output/time.ts';
import type { RangeSelector } from '../invocation/arguments.ts';
import type { Time } from '../invocation/moment.ts';
import { readHistory } from './read-history.ts';

/** Keys that the user may read. Any of them will do for a search, because all keys share their revisions. */
export type Readable = RangeSelector & { readonly serializable?: boolean };

/** @throws if the server records no times and authors, or can't search for a time. */
export async function findTime(
  client: Pick<Client, 'call'>,
  keys: Readable,
  timeMs: number,
): Promise<TimePosition & { readonly isAfterAll: boolean }> {
  const request = ChangesRequest.fromPartial({ ...keys, since: Number.MAX_SAFE_INTEGER, timeMs });
  const response = await client
    .call(HistoryService.changes, request, 'read')
    .catch(undefinedFor('unimplemented'));
  // A store proxy answers for etcd, and an older version of confetd ignores the time.
  if (response?.timePosition === undefined)
    throw failure(
      "this server can't search by time or author: etcd records neither, and an older confetd has to be upgraded first. Use revisions instead, which `confetctl history` lists",
    );
  const { timePosition, header } = response;
  return { ...timePosition, isAfterAll: timePosition.firstAfter > (header?.revision ?? 0) };
}

/** A time that has yet to come is a mistake, unless the clocks of the members have passed it. */
export function refuseFuture({ firstMs }: Time, isAfterAll: boolean, clock: Pick<Clock, 'wallMs'>): void {
  if (isAfterAll && firstMs > clock.wallMs())
    throw failure(`${localTime(firstMs)} is in the future: it is now ${localTime(clock.wallMs())}`);
}

/** Such as `the history begins at revision 41 (2026-12-23 03:12:07)`. `timeMs` is 0 if it is unknown. */
export function beginningText(revision: number, timeMs: number): string {
  return `the history begins at revision ${revision}${timeMs === 0 ? '' : ` (${localTime(timeMs)})`}`;
}

/**
 * Returns a revision at which the keys of the ranges were as at a time.
 * @throws if the history begins later, or if the times of their changes don't tell.
 */
export async function revisionAt(
  client: Client,
  clock: Clock,
  ranges: readonly [RangeSelector, ...RangeSelector[]],
  time: Time,
): Promise<number> {
  const { lastBefore, firstAfter, oldestRevision, oldestTimeMs, isAfterAll } = await findTime(
    client,
    ranges[0],
    time.lastMs,
  );
  refuseFuture(time, isAfterAll, clock);
  const when = localTime(time.firstMs);
  if (lastBefore === 0)
    throw failure(
      `no revision is known to be as old as ${when}: ${beginningText(oldestRevision, oldestTimeMs)}. Name a later time, or a revision`,
    );
  let [newestBefore, oldestAfter] = [lastBefore, firstAfter];
  for (const range of ranges) {
    const request = ChangesRequest.fromPartial({ ...range, since: lastBefore, revision: firstAfter - 1 });
    for await (const { changes } of readHistory(client, clock, request, 0)) {
      // A change without a time may be on either side.
      for (const { revision, origin } of changes) {
        if (!origin || origin.timeMs <= time.lastMs) newestBefore = Math.max(newestBefore, revision);
        if (!origin || origin.timeMs > time.lastMs) oldestAfter = Math.min(oldestAfter, revision);
      }
    }
  }
  if (newestBefore < oldestAfter) return newestBefore;
  throw failure(
    `the times of revisions ${oldestAfter} to ${newestBefore} are missing or out of order, so they don't tell what these keys were at ${when}: choose a revision from \`confetctl history\``,
  );
}
