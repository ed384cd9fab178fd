import type { StoreEvent } from '../../../src/store/mvcc/types.ts';
import { Model, type ModelEvent } from './model.ts';
import type { Violations } from './violations.ts';

/** The single history of the keyspace that all members must have. The first member to apply a revision defines it. */
export class HistoryCheck {
  readonly model = new Model();
  readonly #violations: Violations;
  readonly #firstAppliedBy: string[] = [];

  constructor(violations: Violations) {
    this.#violations = violations;
  }

  /** Called when a member has applied a revision. */
  revised(who: string, revision: number, events: readonly StoreEvent[]): void {
    const { model } = this;
    if (revision > model.head + 1) {
      this.#violations.add(
        'revisions have no gaps',
        `${who} is at ${revision}, but no member was beyond ${model.head}`,
      );
      return;
    }
    if (revision <= model.head) {
      this.#compare(who, revision, events);
      return;
    }
    model.add(events.map(toModelEvent));
    this.#firstAppliedBy[revision] = who;
    for (const { type, kv } of events) {
      const expected = model.at(kv.key, revision);
      const same =
        type === 'delete'
          ? expected === undefined
          : expected?.createRevision === kv.createRevision &&
            expected.version === kv.version &&
            kv.modRevision === revision;
      if (!same)
        this.#violations.add(
          'versions increase by one',
          `${who} at ${revision}: ${kv.key} v${kv.version} created ${kv.createRevision}`,
        );
    }
  }

  #compare(who: string, revision: number, events: readonly StoreEvent[]): void {
    const known = this.model.events(revision);
    const same =
      known.length === events.length &&
      known.every((event, at) => isSameEvent(event, events[at] as StoreEvent));
    if (!same) {
      this.#violations.add(
        'no acknowledged write is lost',
        `revision ${revision} is ${describeEvents(known)} on ${this.#firstAppliedBy[revision]}, ${describeEvents(events.map(toModelEvent))} on ${who}`,
      );
    }
  }
}

function toModelEvent({ type, kv }: StoreEvent): ModelEvent {
  // Only the v2 API replaces a key in one revision, and only its clients use keys that begin with '/'.
  const recreated = kv.key.startsWith('/') && kv.createRevision === kv.modRevision;
  return { type, key: kv.key, value: kv.value, lease: kv.lease, recreated };
}

function isSameEvent(a: ModelEvent, { type, kv }: StoreEvent): boolean {
  return a.type === type && a.key === kv.key && (type === 'delete' || a.value.equals(kv.value));
}

export function describeEvents(events: readonly ModelEvent[]): string {
  return events
    .map(({ type, key, value }) => (type === 'put' ? `${key}=${value.toString('latin1')}` : `-${key}`))
    .join(' ');
}
