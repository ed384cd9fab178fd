import type { ByteString, SliceBudget, Sliced } from '../../lib/index.ts';
import type { ChangeCursor } from '../../proto/generated/history.ts';
import { StoredEvent_Previous } from '../../proto/generated/store.ts';
import { readOrigin } from './authors.ts';
import { decodeEvent } from './events.ts';
import { type Bounds, eventKey, eventSubRevision, latestBounds, revisionOfEvent, runBounds } from './keys.ts';
import { decodeRecord } from './record.ts';
import type { TableAccess } from './table-access.ts';
import type { KeyRange, Origin } from './types.ts';
import { type Run, recordAt, recordEndedAt, versionsBefore } from './versions.ts';

/** Events per read from their table. */
const EVENT_ROWS = 100;
/**
 * Limits of one page: changes, bytes of values, and skipped events of other keys. A full page ends only when another
 * change is found, so that the next page isn't empty.
 */
const MAX_PAGE_CHANGES = 1_000;
const MAX_PAGE_BYTES = 1024 * 1024;
const MAX_SKIPPED_EVENTS = 20_000;
/**
 * What a change takes from the budget of a time slice, in rows: its versions and the first event of its revision are
 * read one by one.
 */
const CHANGE_ROWS = 10;

/** What happened to a key in one revision. */
export interface StoredChange {
  readonly key: ByteString;
  readonly revision: number;
  /** Undefined if the key was deleted. */
  readonly value: Buffer | undefined;
  /** Undefined if the key didn't exist. */
  readonly previous: Buffer | undefined;
  /** The key was deleted because its lease ended. */
  readonly expired: boolean;
  readonly origin: Origin | undefined;
}

export interface ChangesPage {
  /** The newest first. */
  readonly changes: readonly StoredChange[];
  /** The next page has the changes before this position; undefined if there are none. */
  readonly next: ChangeCursor | undefined;
}

export interface ChangesQuery extends KeyRange {
  /** Only changes before this position. */
  readonly before: ChangeCursor;
  /** Maximum number of changes in the page; 0 for as many as fit. */
  readonly limit: number;
}

/** The state to read, in which every revision after `compacted` is complete. */
export interface ChangesSource {
  readonly rows: Pick<TableAccess, 'get' | 'range' | 'chunk'>;
  readonly compacted: number;
}

/** One step of a search: a change, or an event of another key. */
interface Step {
  readonly position: ChangeCursor;
  readonly change?: Omit<StoredChange, 'expired' | 'origin'>;
}

/**
 * Reads one page of the changes since the last compaction. The state may change between time slices, but compaction
 * must not delete anything meanwhile.
 */
export function* readChanges(
  store: ChangesSource,
  query: ChangesQuery,
  budget: SliceBudget,
): Sliced<ChangesPage> {
  const limit = query.limit > 0 ? Math.min(query.limit, MAX_PAGE_CHANGES) : MAX_PAGE_CHANGES;
  const changes: StoredChange[] = [];
  let next: ChangeCursor | undefined;
  let bytes = 0;
  let skipped = 0;
  for (const { position, change } of query.end === '' ? scanKey(store, query) : scanRange(store, query)) {
    const isFull = changes.length >= limit || bytes >= MAX_PAGE_BYTES;
    if (skipped >= MAX_SKIPPED_EVENTS || (isFull && change !== undefined)) return { changes, next };
    next = position;
    if (change === undefined) {
      skipped++;
      if (budget.consume(1)) yield;
      continue;
    }
    const cause = readCause(store, change);
    const size =
      (change.value?.length ?? 0) +
      (change.previous?.length ?? 0) +
      Buffer.byteLength(cause.origin?.message ?? '');
    bytes += size;
    changes.push({ ...change, ...cause });
    if (budget.consume(CHANGE_ROWS, size)) yield;
  }
  return { changes, next: undefined };
}

/** Whether a range has a key now, or had one that compaction hasn't deleted yet. Reads two rows at most. */
export function hasVersions(rows: ChangesSource['rows'], { key, end }: KeyRange): boolean {
  const latest = latestBounds(key, end === '' ? `${key}\0` : end);
  const has = (table: 'latest' | 'runs', bounds: Bounds): boolean =>
    rows.chunk(table, { ...bounds, limit: 1, keysOnly: true }).resumeAfter !== undefined;
  return has('latest', latest) || has('runs', runBounds(latest));
}

/** A single key is found through its versions, so the cost doesn't depend on how often other keys changed. */
function* scanKey(store: ChangesSource, { key, before }: ChangesQuery): Generator<Step, void, void> {
  /** A put whose previous version, if there is one, comes next. */
  let put: { readonly revision: number; readonly value: Buffer } | undefined;
  const step = (revision: number, value?: Buffer, previous?: Buffer): Step => ({
    position: { revision, sub: 0 },
    change: { key, revision, value, previous },
  });
  for (const { record, end: endRevision } of versionsBefore(
    store.rows,
    key,
    before.revision,
    store.compacted,
  )) {
    const { value, modRevision } = decodeRecord(key, record);
    if (put !== undefined)
      yield step(put.revision, put.value, put.revision === endRevision ? value : undefined);
    if (endRevision !== 0 && endRevision < before.revision && endRevision !== put?.revision) {
      yield step(endRevision, undefined, value);
    }
    put = { revision: modRevision, value };
    if (modRevision <= store.compacted) return;
  }
  if (put !== undefined) yield step(put.revision, put.value);
}

/** Changes in a range of keys are found among all events, which are sorted by revision. */
function* scanRange({ rows, compacted }: ChangesSource, query: ChangesQuery): Generator<Step, void, void> {
  const { start, end } = latestBounds(query.key, query.end);
  const from = eventKey(compacted + 1, 0);
  const runs = new Map<ByteString, Run>();
  for (let to = eventKey(query.before.revision, query.before.sub); from < to;) {
    const events = rows.range('events', { start: from, end: to, limit: EVENT_ROWS, reverse: true });
    for (const { key: rowKey, value: row } of events) {
      const { type, key, previous } = decodeEvent(row);
      const revision = revisionOfEvent(rowKey);
      const position = { revision, sub: eventSubRevision(rowKey) };
      // Without a key, it is a revision that changed only directories of the v2 API.
      const isSelected = key !== '' && key >= start && (end === undefined || key < end);
      if (!isSelected) yield { position };
      else {
        const created = type === 'put' ? recordAt(rows, key, revision, runs) : undefined;
        const ended = previous === StoredEvent_Previous.NONE ? undefined : recordEndedAt(rows, key, revision);
        yield {
          position,
          change: { key, revision, value: recordValue(key, created), previous: recordValue(key, ended) },
        };
      }
      to = rowKey;
    }
    if (events.length < EVENT_ROWS) return;
  }
}

function recordValue(key: ByteString, record: Buffer | undefined): Buffer | undefined {
  return record && decodeRecord(key, record).value;
}

/** The cause and origin of a change, which the first event of its revision records. */
function readCause(
  { rows }: ChangesSource,
  { revision, value }: Pick<StoredChange, 'revision' | 'value'>,
): Pick<StoredChange, 'expired' | 'origin'> {
  const row = rows.get('events', eventKey(revision, 0));
  if (row === undefined) return { expired: false, origin: undefined };
  const first = decodeEvent(row);
  // The expiry of a lease or of a v2 TTL is always a revision of its own.
  const expired = value === undefined && (first.expired || first.v2?.action === 'expire');
  return { expired, origin: readOrigin(rows, first) };
}
