/**
 * Where the versions of a key are stored, and how one is found (docs/decisions/0020).
 *
 * The newest version is in table `latest`. When a revision replaces or deletes it, it moves to table `past`, which is
 * sorted by that revision, so that puts append to it. To find it there, a reader must know when the key changed. These
 * revisions are kept in *runs*: a run lists the mod revisions of consecutive versions, and then the revision that ended
 * the last of them. A key's newest run follows the value in its row of `latest`, which a put writes anyway. When that
 * run is full, or the key is deleted, it moves to table `runs`, which is sorted by key.
 */
import { assert, type ByteString } from '../../lib/index.ts';
import { StoredEvent_Previous as Previous } from '../../proto/generated/store.ts';
import type { Row } from './backend/backend.ts';
import { endOfRun, pastKey, runKey } from './keys.ts';
import { decodeRecord, encodeRecord, modRevisionOf, NUMBER_BYTES, valueEndOf } from './record.ts';
import type { TableAccess } from './table-access.ts';
import type { KeyValue } from './types.ts';

/** Versions in a full run. Longer runs make rows of `latest` larger; shorter ones cause more writes to `runs`. */
const RUN_VERSIONS = 16;
/** Later than any revision. */
const MAX_REVISION = 2 ** 48;

/** Ascending revisions. Version `i` is visible from `run[i]` up to, but not including, `run[i + 1]`. */
export type Run = readonly number[];

export type VersionTables = Pick<TableAccess, 'get' | 'range'>;

/**
 * Stores the newest version of a key. `previous` is the key's row of `latest`, whose version is kept in `past`. Returns
 * the rows that the revision has added to the key's history, which its event must record for compaction.
 */
export function putVersion(rows: TableAccess, kv: KeyValue, previous: Buffer | undefined): Previous {
  const { key, modRevision } = kv;
  if (previous === undefined) {
    rows.put('latest', key, encodeRecord(kv));
    return Previous.NONE;
  }
  const runBytes = moveToPast(rows, key, previous, modRevision);
  if (runBytes >= RUN_VERSIONS * NUMBER_BYTES) {
    rows.put('latest', key, encodeRecord(kv));
    return storeRun(rows, key, previous, modRevision, runBytes);
  }
  const record = encodeRecord(kv, runBytes);
  copyRun(record, previous, runBytes);
  rows.put('latest', key, record);
  return runBytes === 0 ? Previous.NONE : Previous.VERSION;
}

/** Like {@link putVersion}, for deleting a key at a revision. */
export function deleteVersion(
  rows: TableAccess,
  key: ByteString,
  revision: number,
  previous: Buffer,
): Previous {
  const runBytes = moveToPast(rows, key, previous, revision);
  rows.remove('latest', key);
  return runBytes === 0 ? Previous.NONE : storeRun(rows, key, previous, revision, runBytes);
}

/** The row of `past` that a row of `latest` becomes when a later revision ends its version. */
export function pastRow(record: Buffer): Buffer {
  const valueEnd = valueEndOf(record);
  return valueEnd === record.length ? record : record.subarray(0, valueEnd);
}

/** The row of `runs` that a row of `latest` leaves when a later revision deletes its key. */
export function finalRunRow(record: Buffer): Buffer {
  const row = Buffer.allocUnsafe(record.length - valueEndOf(record) + NUMBER_BYTES);
  copyRun(row, record, row.length);
  return row;
}

/** The row of `latest` that had this {@link pastRow} and this {@link finalRunRow}. */
export function recordBeforeDeletion(past: Buffer, run: Buffer): Buffer {
  return Buffer.concat([past, run.subarray(0, -NUMBER_BYTES)]);
}

/** Removes the rows that a revision has added to a key's history. */
export function removeHistory(
  rows: TableAccess,
  key: ByteString,
  revision: number,
  previous: Previous,
): void {
  if (previous !== Previous.NONE) rows.remove('past', pastKey(revision, key));
  if (previous === Previous.VERSION_AND_RUN) rows.remove('runs', runKey(key, revision));
}

/**
 * Copies a version to `past`, unless the same revision has created it: no reader can see such a version. Returns the
 * size of the key's run with it.
 */
function moveToPast(rows: TableAccess, key: ByteString, record: Buffer, revision: number): number {
  const runBytes = record.length - valueEndOf(record);
  if (modRevisionOf(record) === revision) return runBytes;
  rows.put('past', pastKey(revision, key), pastRow(record));
  return runBytes + NUMBER_BYTES;
}

function storeRun(
  rows: TableAccess,
  key: ByteString,
  record: Buffer,
  end: number,
  runBytes: number,
): Previous {
  const row = Buffer.allocUnsafe(runBytes);
  copyRun(row, record, runBytes);
  rows.put('runs', runKey(key, end), row);
  return Previous.VERSION_AND_RUN;
}

/** Fills the last `runBytes` of `target` with the run of a record, and with the record's own revision if that fits. */
function copyRun(target: Buffer, record: Buffer, runBytes: number): void {
  let at = target.length - runBytes;
  // `copy` calls Node's native code, which takes longer for so few bytes.
  for (let from = valueEndOf(record); from < record.length; from++) target[at++] = record[from] as number;
  if (at < target.length) target.writeUIntBE(modRevisionOf(record), at, NUMBER_BYTES);
}

/** The run in a row of `latest`. It ends with the revision of the newest version, and may contain nothing else. */
export function runOfLatest(record: Buffer): Run {
  return decodeRun(record, valueEndOf(record), modRevisionOf(record));
}

/** The run in a row of table `runs`. */
export function runOfRow({ key, value }: Row): Run {
  return decodeRun(value, 0, endOfRun(key));
}

function decodeRun(bytes: Buffer, from: number, end: number): Run {
  const run: number[] = [];
  for (let at = from; at < bytes.length; at += NUMBER_BYTES) run.push(bytes.readUIntBE(at, NUMBER_BYTES));
  run.push(end);
  return run;
}

/** The revision that ended the version of a run that is visible at `revision`; undefined if none of them is. */
function endOfVersionAt(run: Run, revision: number): number | undefined {
  const position = run.findIndex((change) => change > revision);
  return position > 0 ? run[position] : undefined;
}

/** The version of a run that is visible at a revision, which must not be compacted; undefined if none of them is. */
export function recordInRun(
  rows: Pick<TableAccess, 'get'>,
  key: ByteString,
  run: Run,
  revision: number,
): Buffer | undefined {
  const end = endOfVersionAt(run, revision);
  return end === undefined ? undefined : recordEndedAt(rows, key, end);
}

/** The version of a key that a revision replaced or deleted. It must not be compacted. */
export function recordEndedAt(rows: Pick<TableAccess, 'get'>, key: ByteString, revision: number): Buffer {
  const record = rows.get('past', pastKey(revision, key));
  assert(record !== undefined, `the version that revision ${revision} ended is missing`);
  return record;
}

/** Like {@link recordEndedAt}, but decoded; undefined if compaction has removed the version. */
export function pairEndedAt(
  rows: Pick<TableAccess, 'get'>,
  key: ByteString,
  revision: number,
): KeyValue | undefined {
  const record = rows.get('past', pastKey(revision, key));
  return record && decodeRecord(key, record);
}

/** The first run of a key that ends after a revision. `latest` is the key's row of that table. */
function runEndingAfter(
  rows: VersionTables,
  key: ByteString,
  latest: Buffer | undefined,
  revision: number,
): Run | undefined {
  const newest = latest && runOfLatest(latest);
  if (newest !== undefined && (newest[0] as number) <= revision) return newest;
  const range = { start: runKey(key, revision + 1), end: runKey(key, MAX_REVISION), limit: 1 };
  const [row] = rows.range('runs', range);
  return row && runOfRow(row);
}

/**
 * The version of a key that is visible at a revision, which must not be compacted; undefined if there is none. A caller
 * that reads the versions of a series of events passes a `cache`: a key's last run usually has its next version too.
 */
export function recordAt(
  rows: VersionTables,
  key: ByteString,
  revision: number,
  cache?: Map<ByteString, Run>,
): Buffer | undefined {
  const cached = cache?.get(key);
  const record = cached && recordInRun(rows, key, cached, revision);
  if (record !== undefined) return record;
  const latest = rows.get('latest', key);
  if (latest !== undefined && modRevisionOf(latest) <= revision) return latest;
  const run = runEndingAfter(rows, key, latest, revision);
  if (run === undefined) return undefined;
  cache?.set(key, run);
  return recordInRun(rows, key, run, revision);
}

/** A version of a key, and the revision that replaced or deleted it; 0 if it is the latest. */
export interface Version {
  readonly record: Buffer;
  readonly end: number;
}

/**
 * The versions of a key that were created before revision `before` and are visible at `compacted` or later, the newest
 * first. The tables may change between two versions, but compaction must not delete any of them.
 */
export function* versionsBefore(
  rows: VersionTables,
  key: ByteString,
  before: number,
  compacted: number,
): Generator<Version, void, void> {
  if (before <= compacted) return;
  const latest = rows.get('latest', key);
  let run = runEndingAfter(rows, key, latest, before - 1) ?? lastRunUpTo(rows, key, before - 1, compacted);
  if (latest !== undefined && modRevisionOf(latest) < before) yield { record: latest, end: 0 };
  while (run !== undefined) {
    for (let position = run.length - 1; position > 0; position--) {
      const end = run[position] as number;
      if (end <= compacted) return;
      if ((run[position - 1] as number) < before) yield { record: recordEndedAt(rows, key, end), end };
    }
    run = lastRunUpTo(rows, key, run[0] as number, compacted);
  }
}

/** The last run in table `runs` that ends at or before a revision, and after the compacted one. */
function lastRunUpTo(
  rows: VersionTables,
  key: ByteString,
  revision: number,
  compacted: number,
): Run | undefined {
  const start = runKey(key, compacted + 1);
  const [row] = rows.range('runs', { start, end: runKey(key, revision + 1), limit: 1, reverse: true });
  return row && runOfRow(row);
}
