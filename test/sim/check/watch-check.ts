import { isDeepStrictEqual } from 'node:util';
import { type Event, Event_EventType as EventType } from '../../../src/proto/generated/etcd_kv.ts';
import { toRpcKeyValue } from '../../../src/store/mvcc/index.ts';
import { describeEvents } from './history-check.ts';
import { isInRange, type Model, type ModelEvent } from './model.ts';
import type { Violations } from './violations.ts';

/** What a watcher has asked for. */
export interface Watched {
  readonly name: string;
  readonly key: string;
  readonly end: string;
  /** The type of events that is filtered out. */
  readonly without: ModelEvent['type'] | undefined;
  readonly prevKv: boolean;
}

/**
 * Checks etcd's guarantees for one watcher. They hold over all of its streams (resumable): events are ordered and
 * unique, none is missing (reliable), a revision is never split (atomic), and a progress notification separates the
 * events up to its revision from the later ones (bookmarkable).
 */
export class WatchCheck {
  readonly #violations: Violations;
  readonly #model: Model;
  readonly #watched: Watched;
  /** The first revision that hasn't been delivered. */
  #next: number;

  constructor(violations: Violations, model: Model, watched: Watched, from: number) {
    this.#violations = violations;
    this.#model = model;
    this.#watched = watched;
    this.#next = from;
  }

  /** Whether the watcher has received every event so far. */
  get isComplete(): boolean {
    return this.#firstMissed(this.#model.head) === undefined;
  }

  /** The events of a response, with its fragments joined. */
  delivered(events: readonly Event[], compactedRevision: number): void {
    for (let start = 0; start < events.length;) {
      const revision = events[start]?.kv?.modRevision ?? 0;
      let end = start + 1;
      while (events[end]?.kv?.modRevision === revision) end++;
      this.#checkRevision(revision, events.slice(start, end), compactedRevision);
      start = end;
    }
  }

  /** The member claims to have delivered everything up to a revision. */
  progressNotified(revision: number): void {
    if (revision < this.#next - 1)
      this.#fail('progress never goes backwards', `was notified of ${revision} after ${this.#next - 1}`);
    else if (revision > this.#model.head)
      this.#fail('watches have no gaps', `was notified of ${revision}, which no member has reached`);
    else this.#advanceTo(revision);
  }

  /** The member has ended the watcher, which continues at the compacted revision. */
  compacted(revision: number): void {
    if (revision <= this.#next)
      this.#fail('watches are resumable', `was cancelled at ${this.#next}, which isn't compacted`);
    this.#next = revision;
  }

  #checkRevision(revision: number, events: readonly Event[], compactedRevision: number): void {
    if (revision < this.#next) {
      this.#fail('watches are in order', `received ${revision} instead of ${this.#next} or later`);
      return;
    }
    this.#advanceTo(revision - 1);
    this.#next = revision + 1;
    const expected = this.#expectedEvents(revision);
    const received = events.map(toModelEvent);
    if (describeEvents(received) !== describeEvents(expected)) {
      const difference = `${describeEvents(received)} instead of ${describeEvents(expected)}`;
      this.#fail('watches receive complete revisions', `at ${revision}: ${difference}`);
    }
    for (const event of events) this.#checkPairs(event, revision, compactedRevision);
  }

  /** The previous pair may only be missing if it was compacted. */
  #checkPairs({ type, kv, prevKv }: Event, revision: number, compactedRevision: number): void {
    const key = kv?.key.toString('latin1') ?? '';
    if (type === EventType.PUT && !isDeepStrictEqual(kv, this.#pairAt(key, revision)))
      this.#fail('watches return the right pair', `at ${revision}: ${key} differs from the model`);
    if (prevKv === undefined && revision <= compactedRevision) return;
    const expected = this.#watched.prevKv ? this.#pairAt(key, revision - 1) : undefined;
    if (!isDeepStrictEqual(prevKv, expected))
      this.#fail(
        'watches return the previous pair',
        `at ${revision}: the previous ${key} has revision ${prevKv?.modRevision} instead of ${expected?.modRevision}`,
      );
  }

  #pairAt(key: string, revision: number): Event['kv'] {
    const kv = this.#model.at(key, revision);
    return kv && toRpcKeyValue(kv);
  }

  #advanceTo(revision: number): void {
    const missed = this.#firstMissed(revision);
    if (missed !== undefined)
      this.#fail('watches have no gaps', `missed ${missed}: ${describeEvents(this.#expectedEvents(missed))}`);
    this.#next = revision + 1;
  }

  /** The first revision up to `last` with events that haven't been delivered. */
  #firstMissed(last: number): number | undefined {
    for (let revision = this.#next; revision <= last; revision++)
      if (this.#expectedEvents(revision).length > 0) return revision;
    return undefined;
  }

  #expectedEvents(revision: number): ModelEvent[] {
    const { key, end, without } = this.#watched;
    return this.#model
      .events(revision)
      .filter((event) => event.type !== without && isInRange(event.key, key, end));
  }

  #fail(invariant: string, details: string): void {
    this.#violations.add(invariant, `${this.#watched.name} ${details}`);
  }
}

function toModelEvent({ type, kv }: Event): ModelEvent {
  return {
    type: type === EventType.PUT ? 'put' : 'delete',
    key: kv?.key.toString('latin1') ?? '',
    value: kv?.value ?? Buffer.alloc(0),
    lease: kv?.lease ?? 0n,
  };
}
