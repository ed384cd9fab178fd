import { type KeyRange, withoutReserved } from '../lib/index.js';
import { type Change, fetchHistory } from './api/history.js';

/** Number of recent changes to keep, and of older ones to load at once. */
const PAGE_SIZE = 30;

/** The most recent key changes, newest first, updated incrementally. */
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
    const limit = Math.min(eventCount, this.#capacity);
    const fetched = await this.#fetchAll(since, limit, this.#capacity);
    this.#changes = newestFirst([...fetched, ...this.#changes]).slice(0, this.#capacity);
  }

  /** Adds older changes. Returns false if there are none. */
  async readOlder(): Promise<boolean> {
    const last = this.#changes.at(-1);
    if (last === undefined) return false;
    this.#capacity += PAGE_SIZE;
    // The last revision may have changed more keys than those that are known.
    const knownKeys = this.#changes
      .filter(({ revision }) => revision === last.revision)
      .map(({ key }) => key);
    const minCount = PAGE_SIZE + knownKeys.length;
    const fetched = (await this.#fetchAll(0, minCount, minCount, last.revision)).filter(
      ({ revision, key }) => revision < last.revision || !knownKeys.includes(key),
    );
    // If `last` was evicted by new changes in the meantime, appending would leave a gap.
    if (this.#changes.includes(last))
      this.#changes = [...this.#changes, ...newestFirst(fetched).slice(0, PAGE_SIZE)];
    return fetched.length > 0;
  }

  async #fetchAll(...query: [since: number, limit: number, minCount: number, upTo?: number]) {
    return (await Promise.all(this.#ranges.map((range) => fetchChanges(range, ...query)))).flat();
  }
}

function newestFirst(changes: readonly Change[]): readonly Change[] {
  return changes.toSorted((a, b) => b.revision - a.revision);
}

/**
 * Fetches the changes after revision `since` up to `upTo` (0 for the current one), newest first, in pages of `limit`.
 * Stops early once it has `minCount` changes.
 */
async function fetchChanges(
  range: KeyRange,
  since: number,
  limit: number,
  minCount: number,
  upTo = 0,
): Promise<readonly Change[]> {
  const fetched: Change[] = [];
  let cursor: object | undefined;
  do {
    const page = await fetchHistory(range, limit, cursor, upTo);
    fetched.push(...page.changes);
    cursor = page.cursor;
  } while (
    cursor !== undefined &&
    fetched.length < minCount &&
    (fetched.at(-1)?.revision ?? since + 1) > since
  );
  return fetched.filter(({ revision }) => revision > since);
}
