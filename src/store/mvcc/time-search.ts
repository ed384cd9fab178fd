// Finds the revisions of a point in time. Each revision has the time of the member that proposed it, so the times rise
// only roughly, and revisions that were imported from etcd have none.

import type { SliceBudget, Sliced } from '../../lib/index.ts';
import type { TimePosition } from '../../proto/generated/history.ts';
import type { ChangesSource } from './changes.ts';
import { decodeEvent } from './events.ts';
import { eventKey } from './keys.ts';

/** Times count as being in order beyond this many revisions in a row that are all on the same side of a point in time. */
const ORDERED_REVISIONS = 5_000;
/** What the lookup of one revision takes from the budget of a time slice, in rows. */
const LOOKUP_ROWS = 3;

/** Bisects the revisions up to `newest`, and then looks on both sides for those that are out of order. */
export function* searchTime(
  { rows, compacted }: ChangesSource,
  newest: number,
  { timeMs, nowMs }: { readonly timeMs: number; readonly nowMs: number },
  budget: SliceBudget,
): Sliced<TimePosition> {
  const timeOf = (revision: number): number => {
    const row = rows.get('events', eventKey(revision, 0));
    const time = row === undefined ? 0 : decodeEvent(row).timeMs;
    // A time that has yet to come is from a wrong clock, and says nothing, unless this member's clock may be the wrong one.
    return time > nowMs && nowMs >= timeMs ? 0 : time;
  };
  const isLater = (time: number): boolean => time !== 0 && time > timeMs;
  // Revision 1 is the empty store, which has no time.
  const oldestRevision = Math.min(Math.max(compacted, 2), newest);

  let [low, high] = [oldestRevision, newest + 1];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (isLater(timeOf(middle))) high = middle;
    else low = middle + 1;
    if (budget.consume(LOOKUP_ROWS)) yield;
  }

  let lastBefore = 0;
  for (let revision = low - 1, run = 0; revision >= oldestRevision && run < ORDERED_REVISIONS; revision--) {
    const time = timeOf(revision);
    if (isLater(time)) [lastBefore, run] = [0, 0];
    else run++;
    if (time !== 0 && !isLater(time)) lastBefore ||= revision;
    if (budget.consume(LOOKUP_ROWS)) yield;
  }

  let firstAfter = low;
  for (let revision = low; revision <= newest && revision < firstAfter + ORDERED_REVISIONS; revision++) {
    const time = timeOf(revision);
    // A revision without a time is known to be later only if it follows one that is.
    if (time === 0 ? revision === firstAfter : !isLater(time)) firstAfter = revision + 1;
    if (budget.consume(LOOKUP_ROWS)) yield;
  }
  return {
    lastBefore,
    firstAfter: Math.max(firstAfter, compacted + 1),
    oldestRevision,
    oldestTimeMs: timeOf(oldestRevision),
  };
}
