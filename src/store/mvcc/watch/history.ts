import { assert, type ByteString } from '../../../lib/index.ts';
import { StoredEvent_Previous, type V2Record } from '../../../proto/generated/store.ts';
import { readOrigin } from '../authors.ts';
import type { Row } from '../backend/backend.ts';
import { type DecodedEvent, decodeEvent, deletedKeyValue } from '../events.ts';
import { eventKey, revisionOfEvent } from '../keys.ts';
import { type Deletion, DeletionEvent } from '../live-event.ts';
import { decodeRecord } from '../record.ts';
import type { Tables } from '../tables.ts';
import type { KeyValue, Origin, StoreEvent } from '../types.ts';
import { pairEndedAt, type Run, recordAt } from '../versions.ts';
import type { EventSource, EventView } from './event-view.ts';

/** The part of the store from which past events are read. */
export interface HistorySource {
  readonly tables: Tables;
  readonly revision: number;
  readonly compactedRevision: number;
}

/** All events of one revision. */
export interface PastRevision {
  readonly revision: number;
  readonly events: readonly EventSource[];
}

/** The result of reading history. */
export interface PastRevisions {
  readonly revisions: readonly PastRevision[];
  /** The revision at which to continue. */
  readonly next: number;
  /** The revision at `next` has more events than one read returns and must be read in time slices. */
  readonly isLarge: boolean;
}

/**
 * Complete revisions from `from` on, in order, with at most `limit` events. If the result ends before the store's
 * revision, `next` is where to continue.
 */
export function readHistory(
  store: HistorySource,
  view: EventView,
  from: number,
  limit: number,
): PastRevisions {
  const { tables, revision } = store;
  const end = eventKey(revision + 1, 0);
  let rows: readonly Row[] = tables.range('events', { start: eventKey(from, 0), end, limit });
  let next = revision + 1;
  let isLarge = false;
  const last = rows.at(-1);
  if (rows.length === limit && last !== undefined) {
    // The last revision may be incomplete, so it is left for the next read.
    next = revisionOfEvent(last.key);
    rows = rows.filter(({ key }) => revisionOfEvent(key) < next);
    isLarge = rows.length === 0;
  }
  const revisions: { revision: number; first: EventSource; events: EventSource[] }[] = [];
  const runs = new Map<ByteString, Run>();
  for (const { key, value } of rows) {
    const eventRevision = revisionOfEvent(key);
    const event = new PastEvent(store, eventRevision, decodeEvent(value), runs);
    let current = revisions.at(-1);
    if (current?.revision !== eventRevision) {
      current = { revision: eventRevision, first: event, events: [] };
      revisions.push(current);
    }
    if (view.isVisible(event, current.first)) current.events.push(event);
  }
  return { revisions, next, isLarge };
}

/** Reads the events of one revision in time slices. The state may be replaced in between. */
export class RevisionReader {
  readonly revision: number;
  readonly #store: HistorySource;
  readonly #tables: Tables;
  readonly #view: EventView;
  #from: ByteString;
  #first: EventSource | undefined;
  #deletion: Deletion | undefined;

  constructor(store: HistorySource, view: EventView, revision: number) {
    this.revision = revision;
    this.#store = store;
    this.#view = view;
    this.#tables = store.tables;
    this.#from = eventKey(revision, 0);
  }

  /** The state was replaced, so the revision must be read again from the start. */
  get isStale(): boolean {
    return this.#store.tables !== this.#tables;
  }

  /** The next events; fewer than the limit means that these are the last. */
  read(limit: number): EventSource[] {
    const end = eventKey(this.revision + 1, 0);
    const rows = this.#tables.range('events', { start: this.#from, end, limit });
    this.#from = `${rows.at(-1)?.key ?? this.#from}\0`;
    const events = rows.map(({ value }) => this.#toEvent(decodeEvent(value)));
    this.#first ??= events[0];
    const first = this.#first;
    return first === undefined ? [] : events.filter((event) => this.#view.isVisible(event, first));
  }

  /** A watcher gets all events of the revision at once, so a deletion takes the small form if that can express it. */
  #toEvent(record: DecodedEvent): EventSource {
    const { type, key, previous, expired, v2, timeMs } = record;
    const hasRevisionFields = v2 !== undefined || timeMs !== 0;
    const [store, revision] = [this.#store, this.revision];
    if (type !== 'delete' || previous !== StoredEvent_Previous.VERSION_AND_RUN || hasRevisionFields)
      return new PastEvent(store, revision, record);
    if (this.#deletion?.expired !== expired)
      this.#deletion = { revision, expired, previous: (deleted) => readPrevious(store, revision, deleted) };
    return new DeletionEvent(key, this.#deletion);
  }
}

/** The pair that a revision replaced or deleted; undefined if it is compacted. */
function readPrevious(store: HistorySource, revision: number, key: ByteString): KeyValue | undefined {
  return revision - 1 < store.compactedRevision ? undefined : pairEndedAt(store.tables, key, revision);
}

class PastEvent implements EventSource, StoreEvent {
  readonly #store: HistorySource;
  readonly #revision: number;
  readonly #record: DecodedEvent;
  readonly #runs: Map<ByteString, Run> | undefined;
  #kv: KeyValue | undefined;

  /** `runs` is a cache that the events of one read share. */
  constructor(store: HistorySource, revision: number, record: DecodedEvent, runs?: Map<ByteString, Run>) {
    this.#store = store;
    this.#revision = revision;
    this.#record = record;
    this.#runs = runs;
  }

  get type(): StoreEvent['type'] {
    return this.#record.type;
  }

  get key(): string {
    return this.#record.key;
  }

  get expired(): boolean {
    return this.#record.expired;
  }

  get v2(): V2Record | undefined {
    return this.#record.v2;
  }

  get origin(): Origin | undefined {
    return readOrigin(this.#store.tables, this.#record);
  }

  get kv(): KeyValue {
    assert(this.#kv !== undefined, 'an event is loaded before it is delivered');
    return this.#kv;
  }

  load(): StoreEvent {
    this.#kv ??= this.#read();
    return this;
  }

  previous(): KeyValue | undefined {
    const { key, previous } = this.#record;
    return previous === StoredEvent_Previous.NONE
      ? undefined
      : readPrevious(this.#store, this.#revision, key);
  }

  #read(): KeyValue {
    const { type, key } = this.#record;
    if (type === 'delete') return deletedKeyValue(key, this.#revision);
    const record = recordAt(this.#store.tables, key, this.#revision, this.#runs);
    assert(record !== undefined, `revision ${this.#revision} has an event without its version`);
    return decodeRecord(key, record);
  }
}
