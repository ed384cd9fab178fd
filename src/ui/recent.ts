import type { KeyRange } from '../lib/index.js';
import { withoutReserved } from '../lib/index.js';
import { type Change, changesOf } from './api/messages.js';

/** Number of recent changes to keep, and of older ones to load at once. */
const RECENT = 30;

/** The newest changes of keys, kept up to date by reading only what is new. */
export class RecentChanges {
  readonly #ranges: readonly KeyRange[];
  #known: readonly Change[] = [];
  #wanted = RECENT;

  constructor(readable: readonly KeyRange[]) {
    this.#ranges = readable.flatMap(withoutReserved);
  }

  get list(): readonly Change[] {
    return this.#known;
  }

  /** `events`: about how many changes there are since the last call. */
  async read(events: number): Promise<void> {
    const since = this.#known[0]?.revision ?? 0;
    const limit = Math.min(events, this.#wanted);
    const found = await this.#newer(since, limit, this.#wanted);
    this.#known = sorted([...found, ...this.#known]).slice(0, this.#wanted);
  }

  /** Adds older changes. Returns false if there are none. */
  async readOlder(): Promise<boolean> {
    const last = this.#known.at(-1);
    if (last === undefined) return false;
    this.#wanted += RECENT;
    // The last revision may have changed more keys than those that are known.
    const known = this.#known.filter(({ revision }) => revision === last.revision).map(({ key }) => key);
    const enough = RECENT + known.length;
    const found = (await this.#newer(0, enough, enough, last.revision)).filter(
      ({ revision, key }) => revision < last.revision || !known.includes(key),
    );
    // Otherwise, so many new changes have arrived meanwhile that there would be a gap.
    if (this.#known.includes(last)) this.#known = [...this.#known, ...sorted(found).slice(0, RECENT)];
    return found.length > 0;
  }

  async #newer(...query: [since: number, limit: number, enough: number, upTo?: number]) {
    return (await Promise.all(this.#ranges.map((range) => newer(range, ...query)))).flat();
  }
}

function sorted(changes: readonly Change[]): readonly Change[] {
  return changes.toSorted((a, b) => b.revision - a.revision);
}

/**
 * Reads the changes after a revision and up to another one (0: the newest), the newest first, in pages of `limit` until
 * there are `enough`.
 */
async function newer(
  range: KeyRange,
  since: number,
  limit: number,
  enough: number,
  upTo = 0,
): Promise<readonly Change[]> {
  const found: Change[] = [];
  let next: object | undefined;
  do {
    const page = await changesOf(range, limit, next, upTo);
    found.push(...page.changes);
    next = page.next;
  } while (next !== undefined && found.length < enough && (found.at(-1)?.revision ?? since + 1) > since);
  return found.filter(({ revision }) => revision > since);
}
