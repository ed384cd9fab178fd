import * as v from 'valibot';
import { type HookEvent, mergeEvents } from './event.js';

const HoldSchema = v.object({
  /** The guard. `vanished`: the source may have lost the key. `expired`: leases expired together. `tooFew`: `min_entries`. */
  kind: v.picklist(['vanished', 'expired', 'tooFew']),
  /** The entry of `keys` or the directory, and the origin of its layer. */
  path: v.string(),
  origin: v.string(),
});

/** Why a change is held back. */
export type Hold = v.InferOutput<typeof HoldSchema>;

export const HeldChangeSchema = v.object({
  hold: HoldSchema,
  event: v.object({
    type: v.picklist(['put', 'delete']),
    change: v.optional(v.picklist(['created', 'changed', 'unchanged', 'deleted', 'expired'])),
    key: v.string(),
    value: v.string(),
    previous: v.optional(v.string()),
    modRevision: v.number(),
  }),
});

export interface HeldChange {
  readonly hold: Hold;
  /** A deletion, or with layers, a put of the value that a deletion has uncovered. */
  readonly event: HookEvent;
}

/**
 * The changes that guards keep from a hook: at most one for each key, from the value that the hook last received. They
 * may be many, but have few reasons, so whatever is asked for each batch depends only on those.
 */
export class HeldChanges {
  readonly #byKey = new Map<string, HeldChange>();
  readonly #counts = new Map<string, { readonly hold: Hold; count: number }>();
  #all: readonly HeldChange[] | undefined;

  constructor(changes: readonly HeldChange[] = []) {
    for (const change of changes) this.#add(change);
  }

  /** Oldest first. It is the same array until something changes. */
  get all(): readonly HeldChange[] {
    this.#all ??= [...this.#byKey.values()];
    return this.#all;
  }

  /** The distinct reasons, oldest first. */
  get holds(): readonly Hold[] {
    return [...this.#counts.values()].map(({ hold }) => hold);
  }

  /**
   * Takes the next event of a key, which replaces the one that is held, and holds it if there is a `hold`. Returns the
   * event to deliver: none for a key that is back with the value that the hook knows.
   */
  pass(next: HookEvent, hold: Hold | undefined): HookEvent | undefined {
    const held = this.#byKey.get(next.key);
    if (held === undefined && hold === undefined) return next;
    if (held !== undefined) this.#remove(held);
    const event = held === undefined ? next : mergeEvents(held.event, next);
    if (event.change === 'unchanged') return undefined;
    if (hold === undefined) return event;
    this.#add({ hold, event });
    return undefined;
  }

  /** Removes and returns the events whose reason has ended. */
  release(hasEnded: (hold: Hold) => boolean): readonly HookEvent[] {
    if (!this.holds.some(hasEnded)) return [];
    const released = this.all.filter(({ hold }) => hasEnded(hold));
    for (const change of released) this.#remove(change);
    return released.map(({ event }) => ({ ...event, isLate: true }));
  }

  #add(change: HeldChange): void {
    const { hold, event } = change;
    const entry = this.#counts.get(idOf(hold)) ?? { hold, count: 0 };
    entry.count++;
    this.#counts.set(idOf(hold), entry);
    this.#byKey.set(event.key, change);
    this.#all = undefined;
  }

  #remove({ hold, event }: HeldChange): void {
    const entry = this.#counts.get(idOf(hold));
    if (entry !== undefined && --entry.count === 0) this.#counts.delete(idOf(hold));
    this.#byKey.delete(event.key);
    this.#all = undefined;
  }
}

function idOf({ kind, origin, path }: Hold): string {
  return `${kind}\0${origin}\0${path}`;
}
