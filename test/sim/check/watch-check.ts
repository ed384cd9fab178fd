import type { StoreEvent, WatchBatch } from '../../../src/store/mvcc/types.js';
import { describeEvents, isSameEvent, toModelEvent } from './history-check.js';
import { isInRange, type Model, type ModelEvent } from './model.js';
import type { Violations } from './violations.js';

/** Checks the events of one watch: complete revisions in order, each once, without gaps. */
export class WatchCheck {
  readonly #violations: Violations;
  readonly #model: Model;
  readonly #who: string;
  readonly #key: string;
  readonly #end: string;
  /** The first revision that hasn't been delivered. */
  next: number;

  constructor(
    violations: Violations,
    model: Model,
    who: string,
    range: { key: string; end: string },
    from: number,
  ) {
    this.#violations = violations;
    this.#model = model;
    this.#who = who;
    this.#key = range.key;
    this.#end = range.end;
    this.next = from;
  }

  delivered({ revision, events }: WatchBatch): void {
    if (revision < this.next) {
      this.#violations.add(
        'watches are in order',
        `${this.#who} received ${revision} instead of ${this.next}`,
      );
      return;
    }
    this.#checkNoneMissed(revision);
    const expected = this.#expectedEvents(revision);
    const isComplete =
      expected.length === events.length &&
      expected.every((event, at) => isSameEvent(event, events[at] as StoreEvent));
    if (!isComplete) {
      this.#violations.add(
        'watches receive complete revisions',
        `${this.#who} at ${revision}: ${describeEvents(events.map(toModelEvent))} instead of ${describeEvents(expected)}`,
      );
    }
    for (const event of events) this.#checkPrevious(event);
    this.next = revision + 1;
  }

  /** The previous pair must be the right one. If it was compacted, there is none. */
  #checkPrevious(event: StoreEvent): void {
    const { key, modRevision } = event.kv;
    const previous = event.previous();
    const before = this.#model.at(key, modRevision - 1);
    if (previous !== undefined && previous.modRevision !== before?.modRevision)
      this.#violations.add(
        'watches return the previous pair',
        `${this.#who} at ${modRevision}: the previous ${key} has revision ${previous.modRevision} instead of ${before?.modRevision}`,
      );
  }

  /** The member claims to have delivered everything up to a revision. */
  progressNotified(revision: number): void {
    if (revision >= this.next) this.#checkNoneMissed(revision + 1);
  }

  #checkNoneMissed(revision: number): void {
    for (; this.next < revision; this.next++) {
      const missed = this.#expectedEvents(this.next);
      if (missed.length === 0) continue;
      this.#violations.add(
        'watches have no gaps',
        `${this.#who} missed ${this.next}: ${describeEvents(missed)}`,
      );
      return;
    }
  }

  #expectedEvents(revision: number): ModelEvent[] {
    return this.#model.events(revision).filter(({ key }) => isInRange(key, this.#key, this.#end));
  }
}
