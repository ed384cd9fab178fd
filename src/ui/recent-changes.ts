import { type KeyRange, withoutReserved } from '../lib/index.js';
import { type Change, fetchHistory } from './api/history.js';
import type { ChangesSince } from './model/impact.js';
import { groupByRevision, MAX_TXN_KEYS } from './model/transactions.js';

/** Number of recent revisions to keep, and of older ones to load at once. */
const PAGE_SIZE = 30;
/** The most changes that one request asks for. */
const MAX_LIMIT = 1_000;

/** The key changes of the most recent revisions, newest first, updated incrementally. */
export class RecentChanges {
  readonly #ranges: readonly KeyRange[];
  #changes: readonly Change[] = [];
  #capacity = PAGE_SIZE;

  constructor(readable: readonly KeyRange[]) {
    this.#ranges = readable.flatMap(withoutReserved);
  }

  get list(): readonly Change[] {
    return this.#changes;
  }

  /** Fetches the changes since the last call. `eventCount` estimates their number, which sizes the first request. */
  async read(eventCount: number): Promise<void> {
    const since = this.#changes[0]?.revision ?? 0;
    const count = this.#capacity;
    const { changes } = await fetchRevisions(this.#ranges, { since, upTo: 0, count, expected: eventCount });
    this.#changes = newestRevisions([...changes, ...this.#changes], this.#capacity);
  }

  /** Adds older changes. Returns false if there are none. */
  async readOlder(): Promise<boolean> {
    const last = this.#changes.at(-1);
    if (last === undefined) return false;
    this.#capacity += PAGE_SIZE;
    const query = { since: 0, upTo: last.revision - 1, count: PAGE_SIZE, expected: PAGE_SIZE };
    const { changes } = await fetchRevisions(this.#ranges, query);
    // If `last` was evicted by new changes in the meantime, appending would leave a gap.
    if (this.#changes.includes(last))
      this.#changes = [...this.#changes, ...newestRevisions(changes, PAGE_SIZE)];
    return changes.length > 0;
  }
}

/** Fetches all changes after a revision; undefined if they are too many, or some were compacted. */
export async function fetchChangesSince(
  readable: readonly KeyRange[],
  since: number,
): Promise<ChangesSince | undefined> {
  const query = { since, upTo: 0, count: 10 * PAGE_SIZE, expected: PAGE_SIZE };
  const { changes, isComplete } = await fetchRevisions(readable.flatMap(withoutReserved), query);
  return isComplete ? { since, changes: newestRevisions(changes, Number.POSITIVE_INFINITY) } : undefined;
}

/** Fetches the changes of one revision. If there are more than {@link MAX_TXN_KEYS}, some may be missing. */
export async function fetchTransaction(
  readable: readonly KeyRange[],
  revision: number,
): Promise<readonly Change[]> {
  const query = { since: revision - 1, upTo: revision, count: 1, expected: 1 };
  return (await fetchRevisions(readable.flatMap(withoutReserved), query)).changes;
}

function newestRevisions(changes: readonly Change[], count: number): readonly Change[] {
  return groupByRevision(changes.toSorted((a, b) => b.revision - a.revision))
    .slice(0, count)
    .flat();
}

/** Selects the newest `count` revisions after `since`, up to `upTo` (0 for the current one). */
interface Query {
  readonly since: number;
  readonly upTo: number;
  readonly count: number;
  /** An estimate of the number of changes. */
  readonly expected: number;
}

interface Fetched {
  readonly changes: readonly Change[];
  /** Whether these are all changes after `since`. */
  readonly isComplete: boolean;
}

async function fetchRevisions(ranges: readonly KeyRange[], query: Query): Promise<Fetched> {
  const results = await Promise.all(ranges.map((range) => fetchRange(range, query)));
  return {
    changes: results.flatMap(({ changes }) => changes),
    isComplete: results.every(({ isComplete }) => isComplete),
  };
}

/** Of a revision with very many changes, such as the deletion of a directory, keeps one more than can be reverted. */
async function fetchRange(range: KeyRange, { since, upTo, count, expected }: Query): Promise<Fetched> {
  const changes: Change[] = [];
  const sizes = new Map<number, number>();
  let isComplete = true;
  // One more change shows that the last revision is complete.
  let next = { limit: Math.min(expected, count) + 1, cursor: undefined as object | undefined, upTo };
  for (;;) {
    const page = await fetchHistory(range, next.limit, next.cursor, next.upTo);
    isComplete &&= page.compactRevision <= since;
    for (const change of page.changes) {
      if (change.revision <= since) return { changes, isComplete };
      const size = sizes.get(change.revision) ?? 0;
      if (size === 0 && sizes.size === count) return { changes, isComplete: false };
      sizes.set(change.revision, size + 1);
      if (size <= MAX_TXN_KEYS) changes.push(change);
      isComplete &&= size < MAX_TXN_KEYS;
    }
    if (page.cursor === undefined) return { changes, isComplete };
    const limit = Math.min(4 * next.limit, MAX_LIMIT);
    const last = page.changes.at(-1)?.revision ?? 0;
    const skipsRest = (sizes.get(last) ?? 0) > MAX_TXN_KEYS;
    next = skipsRest ? { limit, cursor: undefined, upTo: last - 1 } : { ...next, limit, cursor: page.cursor };
  }
}
