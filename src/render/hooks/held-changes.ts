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

/** The changes that guards keep from a hook: at most one for each key, from the value that the hook last received. */
export class HeldChanges {
  readonly #byKey: Map<string, HeldChange>;
  #all: readonly HeldChange[] | undefined;

  constructor(changes: readonly HeldChange[] = []) {
    this.#byKey = new Map(changes.map((change) => [change.event.key, change]));
  }

  /** Oldest first. It is the same array until something changes. */
  get all(): readonly HeldChange[] {
    this.#all ??= [...this.#byKey.values()];
    return this.#all;
  }

  /**
   * Takes the next event of a key, which replaces the one that is held, and holds it if there is a `hold`. Returns the
   * event to deliver: none for a key that is back with the value that the hook knows.
   */
  pass(next: HookEvent, hold: Hold | undefined): HookEvent | undefined {
    const held = this.#byKey.get(next.key);
    if (held === undefined && hold === undefined) return next;
    this.#all = undefined;
    this.#byKey.delete(next.key);
    const event = held === undefined ? next : mergeEvents(held.event, next);
    if (event.change === 'unchanged') return undefined;
    if (hold === undefined) return event;
    this.#byKey.set(event.key, { hold, event });
    return undefined;
  }

  /** Removes and returns the events that are no longer to be held. */
  release(isReleased: (change: HeldChange) => boolean): readonly HookEvent[] {
    const released = this.all.filter(isReleased);
    for (const { event } of released) this.#byKey.delete(event.key);
    if (released.length > 0) this.#all = undefined;
    return released.map(({ event }) => ({ ...event, isLate: true }));
  }
}
