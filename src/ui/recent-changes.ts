import { type ByteString, commonPrefixes, type KeyRange, withoutReserved } from '../lib/index.ts';
import { fetchHistory, type HistoryChange } from './api/history.ts';
import { commonDirectory, groupByRevision, MAX_TXN_KEYS } from './model/transactions.ts';

/** Number of recent revisions to keep, and of older ones to load at once. */
const PAGE_SIZE = 30;
/** The most changes that one request asks for. */
const MAX_LIMIT = 1_000;

/** The key changes of the most recent revisions, newest first, updated incrementally. */
export class RecentChanges {
  readonly #ranges: readonly KeyRange[];
  #changes: readonly HistoryChange[] = [];
  #capacity = PAGE_SIZE;
  /** The revision up to which the changes were read. */
  #revision = 0;

  constructor(readable: readonly KeyRange[]) {
    this.#ranges = readable.flatMap(withoutReserved);
  }

  get list(): readonly HistoryChange[] {
    return this.#changes;
  }

  /** Fetches the changes since the last call. `eventCount` estimates their number, which sizes the first request. */
  async read(eventCount: number): Promise<void> {
    const query = { since: this.#revision, upTo: 0, count: this.#capacity, expected: eventCount };
    const { changes, upTo } = await fetchRevisions(this.#ranges, query);
    this.#revision = upTo;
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
): Promise<{ readonly since: number; readonly changes: readonly HistoryChange[] } | undefined> {
  const query = { since, upTo: 0, count: 10 * PAGE_SIZE, expected: PAGE_SIZE };
  const { changes, isComplete } = await fetchRevisions(readable.flatMap(withoutReserved), query);
  return isComplete ? { since, changes: newestRevisions(changes, Number.POSITIVE_INFINITY) } : undefined;
}

/** Fetches the changes of one revision. If there are more than {@link MAX_TXN_KEYS}, some may be missing. */
export async function fetchTransaction(
  readable: readonly KeyRange[],
  revision: number,
): Promise<readonly HistoryChange[]> {
  const query = { since: revision - 1, upTo: revision, count: 1, expected: 1 };
  return (await fetchRevisions(readable.flatMap(withoutReserved), query)).changes;
}

/** The size of a revision that has more than {@link MAX_TXN_KEYS} changes. */
export interface RevisionSize {
  readonly count: number;
  /** False if there may be more changes than `count`. */
  readonly isComplete: boolean;
  /** The deepest directory that contains all keys; '' if there is none, or if that isn't known. */
  readonly directory: ByteString;
  /** What a rollback has to name; empty if that isn't known. */
  readonly prefixes: readonly ByteString[];
}

/** The history has no counts, so the changes have to be read. */
const MAX_COUNTED_PAGES = 10;

export async function measureRevision(
  readable: readonly KeyRange[],
  revision: number,
): Promise<RevisionSize> {
  const keys: ByteString[] = [];
  let pages = 0;
  for (const range of readable.flatMap(withoutReserved)) {
    let cursor: object | undefined;
    do {
      const page = await fetchHistory(range, MAX_LIMIT, { cursor, revision, since: revision - 1 });
      keys.push(...page.changes.map(({ key }) => key));
      cursor = page.cursor;
      if (page.compactRevision >= revision || (cursor !== undefined && ++pages === MAX_COUNTED_PAGES))
        return { count: keys.length, isComplete: false, directory: '', prefixes: [] };
    } while (cursor !== undefined);
  }
  return {
    count: keys.length,
    isComplete: true,
    directory: commonDirectory(keys),
    prefixes: commonPrefixes(keys),
  };
}

function newestRevisions(changes: readonly HistoryChange[], count: number): readonly HistoryChange[] {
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
  readonly changes: readonly HistoryChange[];
  /** Whether these are all changes after `since`. */
  readonly isComplete: boolean;
  /** The newest revision that was searched. */
  readonly upTo: number;
}

/**
 * A search costs most where it finds nothing. So the last range, which usually has the keys, is read first, and limits
 * the search of the others.
 */
async function fetchRevisions(ranges: readonly KeyRange[], query: Query): Promise<Fetched> {
  const [first, ...others] = ranges.toReversed();
  if (first === undefined) return { changes: [], isComplete: true, upTo: query.upTo };
  const found = await fetchRange(first, query);
  const { upTo } = found;
  // If the result is incomplete anyway, older revisions than its last one aren't needed.
  const last = found.isComplete ? undefined : groupByRevision(found.changes)[query.count - 1];
  const rest = { ...query, upTo, since: last === undefined ? query.since : last[0].revision - 1 };
  const results = [
    found,
    ...(await Promise.all(others.map((range) => fetchRange(range, rest)))),
  ].toReversed();
  return {
    upTo,
    changes: results.flatMap(({ changes }) => changes),
    isComplete: results.every(({ isComplete }) => isComplete),
  };
}

/** Of a revision with very many changes, such as the deletion of a directory, keeps one more than can be reverted. */
async function fetchRange(range: KeyRange, query: Query): Promise<Fetched> {
  const { since, count, expected } = query;
  let { upTo } = query;
  const changes: HistoryChange[] = [];
  const sizes = new Map<number, number>();
  let isComplete = true;
  // One more change shows that the last revision is complete.
  let next = { limit: Math.min(expected, count) + 1, cursor: undefined as object | undefined, upTo };
  for (;;) {
    const page = await fetchHistory(range, next.limit, { cursor: next.cursor, revision: next.upTo, since });
    upTo ||= page.revision;
    isComplete &&= page.compactRevision <= since;
    for (const change of page.changes) {
      const size = sizes.get(change.revision) ?? 0;
      if (size === 0 && sizes.size === count) return { changes, isComplete: false, upTo };
      sizes.set(change.revision, size + 1);
      if (size <= MAX_TXN_KEYS) changes.push(change);
      isComplete &&= size < MAX_TXN_KEYS;
    }
    if (page.cursor === undefined) return { changes, isComplete, upTo };
    const limit = Math.min(4 * next.limit, MAX_LIMIT);
    const last = page.changes.at(-1)?.revision ?? 0;
    const skipsRest = (sizes.get(last) ?? 0) > MAX_TXN_KEYS;
    next = skipsRest ? { limit, cursor: undefined, upTo: last - 1 } : { ...next, limit, cursor: page.cursor };
  }
}
