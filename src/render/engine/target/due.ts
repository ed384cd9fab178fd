import type { RenderCause } from '../../../proto/generated/render.js';
import type { KeysChanged, Range } from '../keys/changes.js';

/** What started a pass. `keys`: all keys were loaded again; `group`: another file of the group was due. */
export type Trigger =
  | 'change'
  | 'start'
  | 'keys'
  | 'configuration'
  | 'retry'
  | 'reconcile'
  | 'pause'
  | 'resume'
  | 'accept'
  | 'group';

/** Maximum number of changed keys kept per cause, and number of keys shown in a line on a terminal. */
const MAX_KEYS = 10;
const MAX_FIRST = 3;

/** Why a file needs a pass: everything that has accumulated since the previous one. */
export class Due {
  /** The revisions that the pass settles; undefined if no change made the file due. */
  range: Range | undefined;
  /** What made the file due, unless it was a change. */
  trigger: Trigger | undefined;
  /** Clock.monotonicMs() at the start of the pass. */
  beganAtMs = 0;
  /** The first few changed keys. */
  first: readonly string[] = [];
  /** Clock.monotonicMs() of the oldest relevant change, and of the newest. */
  changedFromMs: number | undefined;
  committedAtMs: number | undefined;
  /** The relevant changes, newest first; undefined if there were none. */
  cause: RenderCause | undefined;

  /** Adds what has accumulated since. */
  join(later: Due): void {
    if (later.range !== undefined) this.settle(later.range);
    this.trigger = later.trigger ?? this.trigger;
    this.first = [...this.first, ...later.first].slice(0, MAX_FIRST);
    this.changedFromMs ??= later.changedFromMs;
    this.committedAtMs = later.committedAtMs ?? this.committedAtMs;
    if (later.cause !== undefined) this.cause = joined(this.cause, later.cause);
  }

  /** Adds revisions that have to be settled, even if nothing changed for the file. */
  settle({ from, to }: Range): void {
    this.range = { from: this.range?.from ?? from, to };
  }

  /** `names`: the relevant changed keys, in order; at least one. */
  change(keys: KeysChanged, names: readonly string[]): void {
    this.settle(keys.range);
    this.first = [...this.first, ...names.slice(0, MAX_FIRST)].slice(0, MAX_FIRST);
    this.changedFromMs ??= keys.committedAtMs;
    this.committedAtMs = keys.committedAtMs;
    const newest = names
      .slice(-MAX_KEYS)
      .map((name) => keys.of(name))
      .sort((a, b) => b.revision - a.revision);
    const { range, committedAt: at } = keys;
    this.cause = joined(this.cause, { revision: range.to, at, count: names.length, keys: newest });
  }
}

function joined(before: RenderCause | undefined, { revision, at, count, keys }: RenderCause): RenderCause {
  return {
    revision,
    at,
    count: (before?.count ?? 0) + count,
    keys: [...keys, ...(before?.keys ?? [])].slice(0, MAX_KEYS),
  };
}
