import { ALL_KEYS, type KeyRange } from '../base/bytes.js';
import { withoutReserved } from '../base/reserved-keys.js';
import { selects } from '../source/ranges.js';
import { type Change, changesOf } from './api/messages.js';
import { decoded, encoded } from './model/bytes.js';
import type { HostView } from './model/host.js';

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

/** A host that applies changes all the time is a second or two behind, and that is no news. */
const PATIENCE_MS = 3_000;

interface Lag {
  /** That of the host's report. */
  readonly revision: number;
  readonly since: number;
  /** No change up to this revision concerns the host. */
  readonly checked: number;
}

/** Finds the hosts that don't come to apply a change. */
export class Laggards {
  readonly #lags = new Map<string, Lag>();

  /** `recent` begins with the newest change. While hosts take turns, none is about to catch up. */
  async find(
    hosts: readonly HostView[],
    recent: readonly Change[],
    time: number,
    takesTurns = false,
  ): Promise<ReadonlySet<string>> {
    const found = new Set<string>();
    const newest = recent[0]?.revision ?? 0;
    const asked = new Map<string, Promise<number>>();
    for (const { host } of hosts) {
      const { name, isAlive, report } = host;
      if (!isAlive || report === undefined || report.revision >= newest) {
        this.#lags.delete(name);
        continue;
      }
      const before = this.#lags.get(name);
      const lag =
        before?.revision === report.revision
          ? before
          : { revision: report.revision, since: time, checked: 0 };
      this.#lags.set(name, lag);
      if (!takesTurns && time - lag.since < PATIENCE_MS) continue;
      const from = Math.max(lag.checked, report.revision);
      const { subtrees } = report;
      const concerns = ({ key, revision }: Change) =>
        revision > from && selects(subtrees, decoded(key) ?? '');
      const isCovered = (recent.at(-1)?.revision ?? 0) <= from;
      if (recent.some(concerns)) {
        found.add(name);
      } else if (!isCovered) {
        const question = JSON.stringify(subtrees);
        const answer = asked.get(question) ?? newestIn(subtrees);
        asked.set(question, answer);
        if ((await answer) > from) found.add(name);
      }
      if (!found.has(name)) this.#lags.set(name, { ...lag, checked: newest });
    }
    return found;
  }
}

/** The newest revision that changed a key in the subtrees. */
async function newestIn(subtrees: readonly string[]): Promise<number> {
  const ranges = subtrees.flatMap((subtree): KeyRange[] => {
    if (subtree === '') return [ALL_KEYS];
    const path = encoded(subtree);
    return [
      { key: path, end: '' },
      { key: `${path}/`, end: `${path}0` },
    ];
  });
  const found = await Promise.all(ranges.flatMap(withoutReserved).map((range) => newer(range, 0, 1, 1)));
  return Math.max(0, ...found.flat().map(({ revision }) => revision));
}
