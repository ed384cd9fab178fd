import { type ByteString, ConfetdError, deferAsync, predecessorKey, toBytes } from '../../lib/index.ts';
import type { DiskFile } from '../../lib/io/index.ts';
import { KeyValue } from '../../proto/generated/etcd_kv.ts';
import { StoredEvent, StoredEvent_Kind, StoredEvent_Previous } from '../../proto/generated/store.ts';
import { FROZEN_ALARM } from '../../proto/index.ts';
import { formatId, listMembers } from '../cluster/index.ts';
import { Alarms } from '../member/index.ts';
import {
  type Backend,
  decodeEvent,
  decodeRecord,
  eventKey,
  keyOfPast,
  modRevisionOf,
  pastKey,
  type Row,
  readApplied,
  readCompacted,
  recordAt,
  revisionBytes,
  revisionOfEvent,
  type TableName,
} from '../mvcc/index.ts';
import { BoltWriter } from './bbolt/writer.ts';
import {
  AUTH_BUCKETS,
  AUTHORS,
  BUCKETS,
  DIRECTORIES,
  FINISHED_COMPACTION,
  ORIGINS,
  SCHEDULED_COMPACTION,
  writeRevision,
} from './etcd-schema.ts';
import { type KeyAtRevision, RevisionSort } from './revision-sort.ts';

/** Tables are read in batches, whose number of rows adapts to the size of the rows. */
const INITIAL_BATCH_ROWS = 8;
const MAX_BATCH_ROWS = 500;
const BATCH_BYTES = 512 * 1024;

/** Tables whose rows are written as they are. StoredLease has the same field numbers as leasepb.Lease. */
const TABLE_BY_BUCKET: Readonly<Record<string, TableName>> = {
  ...AUTH_BUCKETS,
  lease: 'leases',
  [AUTHORS]: 'authors',
  [DIRECTORIES]: 'directories',
};

type SmallRow = readonly [key: string, value: Buffer];

/** Buckets with only a few rows, sorted by key. */
const SMALL_BUCKETS: Readonly<Record<string, (options: ExportOptions) => readonly SmallRow[]>> = {
  cluster: clusterRows,
  members: memberRows,
  meta: metaRows,
};

export interface ExportOptions {
  readonly state: Pick<Backend, 'get' | 'range'>;
  /** An empty file for the database. */
  readonly file: DiskFile;
  /** Creates an empty file for data that doesn't fit into memory. */
  readonly openScratch: () => Promise<DiskFile>;
  /** etcd refuses to start with a database whose cluster version is newer than its own. */
  readonly clusterVersion: string;
  /** The `storeOrigin` of the state's revisions; undefined if the state may lack the store's last writes. */
  readonly origin: string | undefined;
  /** Called regularly; it can throw to cancel the export. */
  readonly check: () => void;
}

/**
 * Writes a state that nothing else modifies as an etcd database; resolves with its size. Alarms are left out: they
 * concern members that a restored cluster doesn't have.
 */
export async function exportState(options: ExportOptions): Promise<number> {
  const writer = new BoltWriter(options.file);
  const hasRows = (table: TableName): boolean =>
    options.state.range(table, { start: '', end: undefined, limit: 1 }).length > 0;
  const ownBuckets = [
    ...(hasRows('authors') ? [AUTHORS, ORIGINS] : []),
    ...(hasRows('directories') ? [DIRECTORIES] : []),
  ];
  for (const bucket of [...BUCKETS, ...ownBuckets].sort()) {
    await writer.bucket(bucket);
    if (bucket === 'key') {
      await writeKeys(options, writer);
      await writePredecessor(options, writer);
    }
    const table = TABLE_BY_BUCKET[bucket];
    if (table !== undefined) await writeTable(options, writer, table);
    if (bucket === ORIGINS) await writeOrigins(options, writer);
    for (const [key, value] of SMALL_BUCKETS[bucket]?.(options) ?? []) {
      await writer.put(Buffer.from(key), value);
    }
  }
  return await writer.end();
}

/** Writes the versions that survived the last compaction, then all changes since, both sorted by revision. */
async function writeKeys(options: ExportOptions, writer: BoltWriter): Promise<void> {
  const { state } = options;
  const compacted = readCompacted(state);
  if (compacted > 0) await writeRetainedVersions(options, writer, compacted);
  let revision = 0;
  let sub = 0;
  const write = (isDelete: boolean, row: Buffer) =>
    writer.put(writeRevision({ revision, sub: sub++, isDelete }), row);
  for await (const rows of scanTable(options, 'events', eventKey(compacted, 0))) {
    for (const { key: rowKey, value } of rows) {
      const { type, key, previous } = decodeEvent(value);
      if (revisionOfEvent(rowKey) !== revision) [revision, sub] = [revisionOfEvent(rowKey), 0];
      const version = type === 'put' ? readVersion(state, key, revision) : undefined;
      // A transaction that deletes and puts a key leaves only a put. Without the deletion, etcd would continue the old key.
      const isRecreated = version?.version === 1 && previous !== StoredEvent_Previous.NONE;
      if (version === undefined || isRecreated) await write(true, encodeDeleted(key));
      if (version !== undefined) await write(false, KeyValue.encode(version).finish());
    }
  }
}

/**
 * A frozen store has no later revisions, so whatever is restored from its snapshot continues its history. This adds the
 * key that says so.
 */
async function writePredecessor({ state, origin }: ExportOptions, writer: BoltWriter): Promise<void> {
  if (origin === undefined) return;
  if (!new Alarms({ range: (range) => state.range('alarms', range) }).isRaised(FROZEN_ALARM)) return;
  const last = readApplied(state).revision;
  const revision = last + 1;
  const kv = KeyValue.fromPartial({
    key: toBytes(predecessorKey(origin)),
    value: toBytes(String(last)),
    createRevision: revision,
    modRevision: revision,
    version: 1,
  });
  await writer.put(writeRevision({ revision, sub: 0, isDelete: false }), KeyValue.encode(kv).finish());
}

/**
 * Writes the versions that were created before the compacted revision and are still visible at it. Their original
 * positions within their revisions are unknown and no longer matter, so they are renumbered.
 */
async function writeRetainedVersions(
  options: ExportOptions,
  writer: BoltWriter,
  compacted: number,
): Promise<void> {
  const { state, openScratch } = options;
  const sort = new RevisionSort(openScratch);
  const add = (key: ByteString, record: Buffer): Promise<void> | undefined => {
    const revision = modRevisionOf(record);
    return revision < compacted ? sort.add({ revision, key }) : undefined;
  };
  await using _ = deferAsync(() => sort.close());
  for await (const rows of scanTable(options, 'latest')) {
    for (const { key, value } of rows) await add(key, value);
  }
  for await (const rows of scanTable(options, 'past', pastKey(compacted + 1, ''))) {
    for (const { key, value } of rows) await add(keyOfPast(key), value);
  }
  let last: KeyAtRevision | undefined;
  let sub = 0;
  for await (const batch of sort.sorted()) {
    for (const entry of batch) {
      const { revision, key } = entry;
      sub = revision === last?.revision ? sub + 1 : 0;
      last = entry;
      await writer.put(
        writeRevision({ revision, sub, isDelete: false }),
        KeyValue.encode(readVersion(state, key, revision)).finish(),
      );
    }
    options.check();
  }
}

async function writeOrigins(options: ExportOptions, writer: BoltWriter): Promise<void> {
  for await (const rows of scanTable(options, 'events')) {
    for (const { key: rowKey, value } of rows) {
      const { timeMs, author, message, expired } = decodeEvent(value);
      if (timeMs === 0) continue;
      // PUT is 0, which isn't encoded: the type of other events is in etcd's rows.
      const kind = expired ? StoredEvent_Kind.EXPIRE : StoredEvent_Kind.PUT;
      const origin = StoredEvent.encode(StoredEvent.fromPartial({ timeMs, author, message, kind })).finish();
      await writer.put(toBytes(revisionBytes(revisionOfEvent(rowKey))), Buffer.from(origin));
    }
  }
}

async function writeTable(options: ExportOptions, writer: BoltWriter, table: TableName): Promise<void> {
  for await (const rows of scanTable(options, table)) {
    for (const { key, value } of rows) await writer.put(toBytes(key), value);
  }
}

/** Yields all rows of a table from a key on, in batches. */
async function* scanTable(
  { state, check }: ExportOptions,
  table: TableName,
  from: ByteString = '',
): AsyncGenerator<readonly Row[], void, undefined> {
  let limit = INITIAL_BATCH_ROWS;
  for (let start = from; ;) {
    check();
    const rows = state.range(table, { start, end: undefined, limit });
    const last = rows.at(-1);
    if (last === undefined) return;
    yield rows;
    start = `${last.key}\0`;
    const bytes = rows.reduce((sum, { value }) => sum + value.length, 1);
    limit = Math.min(Math.max(Math.floor((BATCH_BYTES * rows.length) / bytes), 1), MAX_BATCH_ROWS);
  }
}

/** The version of a key that was created at a revision. */
function readVersion(state: ExportOptions['state'], key: ByteString, revision: number): KeyValue {
  const record = recordAt(state, key, revision);
  if (record === undefined) {
    throw new ConfetdError('data_loss', `the state lacks a key's version of revision ${revision}`);
  }
  return { ...decodeRecord(key, record), key: toBytes(key) };
}

function encodeDeleted(key: ByteString): Buffer {
  return KeyValue.encode(KeyValue.fromPartial({ key: toBytes(key) })).finish();
}

function clusterRows({ clusterVersion }: ExportOptions): readonly SmallRow[] {
  return [['clusterVersion', Buffer.from(clusterVersion)]];
}

function memberRows({ state }: ExportOptions): readonly SmallRow[] {
  return listMembers({ range: (range) => state.range('members', range) })
    .map(({ id, name, peerUrls, clientUrls }): SmallRow => {
      const attributes = JSON.stringify({ peerURLs: peerUrls, name, clientURLs: clientUrls });
      // The ID is a 64-bit number, which JSON.stringify can't write.
      return [formatId(id), Buffer.from(`{"id":${id},${attributes.slice(1)}`)];
    })
    .sort(([a], [b]) => (a < b ? -1 : 1));
}

function metaRows({ state }: ExportOptions): readonly SmallRow[] {
  const { index, term } = readApplied(state);
  const revision = readCompacted(state);
  const compaction = writeRevision({ revision, sub: 0, isDelete: false });
  const compactionRows: readonly SmallRow[] = [
    [FINISHED_COMPACTION, compaction],
    [SCHEDULED_COMPACTION, compaction],
  ];
  return [
    ['consistent_index', toBytes(revisionBytes(index))],
    ...(revision === 0 ? [] : compactionRows),
    // The schema is that of etcd 3.6. Older versions don't read this row.
    ['storageVersion', Buffer.from('3.6.0')],
    ['term', toBytes(revisionBytes(term))],
  ];
}
