import type { StoreEvent } from '../../../src/store/mvcc/types.js';
import type { Findings } from '../findings.js';
import { Model, type ModelEvent } from './model.js';

/** The single history of the keyspace that all members must have. The first member to apply a revision defines it. */
export class HistoryCheck {
  readonly model = new Model();
  readonly #findings: Findings;
  readonly #by: string[] = [];

  constructor(findings: Findings) {
    this.#findings = findings;
  }

  /** Called when a member has applied a revision. */
  revised(who: string, revision: number, events: readonly StoreEvent[]): void {
    const { model } = this;
    if (revision > model.head + 1) {
      this.#findings.add(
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
    this.#by[revision] = who;
    for (const { type, kv } of events) {
      const ours = model.at(kv.key, revision);
      const same =
        type === 'delete'
          ? ours === undefined
          : ours?.createRevision === kv.createRevision &&
            ours.version === kv.version &&
            kv.modRevision === revision;
      if (!same)
        this.#findings.add(
          'versions increase by one',
          `${who} at ${revision}: ${kv.key} v${kv.version} created ${kv.createRevision}`,
        );
    }
  }

  #compare(who: string, revision: number, events: readonly StoreEvent[]): void {
    const known = this.model.events(revision);
    const same =
      known.length === events.length && known.every((event, at) => isSame(event, events[at] as StoreEvent));
    if (!same) {
      this.#findings.add(
        'no acknowledged write is lost',
        `revision ${revision} is ${describe(known)} on ${this.#by[revision]}, ${describe(events.map(toModelEvent))} on ${who}`,
      );
    }
  }
}

export function toModelEvent({ type, kv }: StoreEvent): ModelEvent {
  // Only the v2 API replaces a key in one revision, and only its clients use keys that begin with '/'.
  const recreated = kv.key.startsWith('/') && kv.createRevision === kv.modRevision;
  return { type, key: kv.key, value: kv.value, lease: kv.lease, recreated };
}

export function isSame(a: ModelEvent, { type, kv }: StoreEvent): boolean {
  return a.type === type && a.key === kv.key && (type === 'delete' || a.value.equals(kv.value));
}

export function describe(events: readonly ModelEvent[]): string {
  return events
    .map(({ type, key, value }) => (type === 'put' ? `${key}=${value.toString('latin1')}` : `-${key}`))
    .join(' ');
}
