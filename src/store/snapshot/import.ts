import {
  type ByteString,
  byteStringToUtf8,
  ConfetdError,
  type LastEntry,
  messageOf,
  refuseNewerFormat,
  toByteString,
} from '../../lib/index.ts';
import { KeyValue } from '../../proto/generated/etcd_kv.ts';
import { StoredEvent_Previous, StoredLease } from '../../proto/generated/store.ts';
import {
  deleteVersion,
  type EventRecord,
  encodeEvent,
  eventKey,
  keyFits,
  LEASE_KEY_ROW,
  leaseKeyKey,
  leaseOf,
  MAX_ENCODED_KEY_BYTES,
  putVersion,
  revisionAt,
  type TableName,
  type Tables,
} from '../mvcc/index.ts';
import type { BoltReader, Pair } from './bbolt/reader.ts';
import {
  AUTH_BUCKETS,
  AUTHORS,
  DIRECTORIES,
  type EtcdRevision,
  FINISHED_COMPACTION,
  ORIGINS,
  readRevision,
  SCHEDULED_COMPACTION,
} from './etcd-schema.ts';

export interface ImportResult {
  readonly revision: number;
  /** Reads before this revision are rejected; 0 if nothing was compacted. */
  readonly compacted: number;
}

/**
 * Writes the keys, leases and, unless `dropAuth`, users and roles of an etcd database into the tables of an empty
 * store, as if all changes since the last compaction had been made there.
 *
 * @throws `data_loss` if the file isn't an etcd database, and `invalid_argument` if its format is too new or a key is
 * too long for confetd.
 */
export async function importState(
  database: BoltReader,
  tables: Tables,
  dropAuth: boolean,
): Promise<ImportResult> {
  if (!database.buckets.includes('key')) {
    throw new ConfetdError(
      'data_loss',
      'it is a bbolt database, but not an etcd database: it has no bucket "key"',
    );
  }
  await checkFormat(database);
  const compacted = await readCompactedRevision(database);
  const importRows = async (bucket: string, importRow: (row: Pair) => void): Promise<void> => {
    for await (const pairs of database.pairs(bucket)) {
      for (const pair of pairs) importRow(pair);
      await tables.backpressure();
      if (tables.isStopped) throw new ConfetdError('disk', 'the state can no longer be written');
    }
  };
  const copy = (bucket: string, table: TableName) =>
    importRows(bucket, ({ key, value }) => tables.put(table, toByteString(key), Buffer.from(value)));

  let revision = Math.max(compacted, 1);
  const changes = new ChangeImporter(tables, compacted);
  await importRows('key', ({ key, value }) => {
    const change = readRevision(key);
    if (change === undefined)
      throw new ConfetdError('data_loss', 'its bucket "key" has a row without a revision');
    revision = Math.max(revision, change.revision);
    const kv = decodeKeyValue(value);
    // `etcdutl snapshot restore --bump-revision` writes a change without a key, and so do we for a revision that
    // changed only directories.
    if (kv.key.length > 0) changes.add(change, kv);
  });
  await importRows('lease', ({ key, value }) => {
    // leasepb.Lease has the same field numbers as StoredLease, plus the remaining TTL, which is dropped: the full TTL
    // starts again.
    const lease = StoredLease.encode(StoredLease.decode(value)).finish();
    tables.put('leases', toByteString(key), Buffer.from(lease));
  });
  await copy(DIRECTORIES, 'directories');
  await copy(AUTHORS, 'authors');
  await importRows(ORIGINS, (row) => importOrigin(tables, row));
  if (!dropAuth) for (const [bucket, table] of Object.entries(AUTH_BUCKETS)) await copy(bucket, table);
  return { revision, compacted };
}

/**
 * A newer format may contain data that the import would silently lose. etcd records its format since version 3.6. The
 * row `confetdFormat` has the version of the buckets that only confetd writes, and is missing in the first.
 */
async function checkFormat(database: BoltReader): Promise<void> {
  const ownFormat = Number((await readMetaRow(database, 'confetdFormat'))?.toString() ?? 1);
  refuseNewerFormat('the snapshot', ownFormat, 1);
  const version = (await readMetaRow(database, 'storageVersion'))?.toString() ?? '';
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major < 3 || (major === 3 && minor <= 7)) return;
  throw new ConfetdError(
    'invalid_argument',
    `version ${JSON.stringify(version)} is not supported: this confetd reads snapshots of etcd up to 3.7; downgrade that etcd and save another snapshot, or copy its keys with etcdctl make-mirror`,
  );
}

/** Adds the time, the author and the message to the first event of a revision. */
function importOrigin(tables: Tables, { key, value }: Pair): void {
  const firstEventKey = eventKey(revisionAt(toByteString(key), 0), 0);
  const event = tables.get('events', firstEventKey);
  // Encoded messages can be joined: the fields of the second one are added to the first.
  if (event !== undefined) tables.put('events', firstEventKey, Buffer.concat([event, value]));
}

/** Applies the changes of etcd's bucket `key`, which are sorted by revision. */
class ChangeImporter {
  readonly #tables: Tables;
  readonly #compacted: number;
  #revision = 0;
  /** The events of `#revision` by key. */
  readonly #events = new Map<ByteString, Pick<EventRecord, 'previous'> & { readonly row: ByteString }>();

  constructor(tables: Tables, compacted: number) {
    this.#tables = tables;
    this.#compacted = compacted;
  }

  add(change: EtcdRevision, kv: KeyValue): void {
    const tables = this.#tables;
    const { revision, isDelete } = change;
    const key = checkedKey(kv.key);
    const before = tables.get('latest', key);
    // A version that has ended by the compacted revision isn't kept.
    const kept = revision > this.#compacted ? before : undefined;
    let previous: StoredEvent_Previous = StoredEvent_Previous.NONE;
    if (!isDelete) previous = putVersion(tables, { ...kv, key, modRevision: revision }, kept);
    else if (kept !== undefined) previous = deleteVersion(tables, key, revision, kept);
    else tables.remove('latest', key);

    const leaseBefore = before === undefined ? 0n : leaseOf(before);
    const lease = isDelete ? 0n : kv.lease;
    if (leaseBefore !== lease) {
      if (leaseBefore !== 0n) tables.remove('leaseKeys', leaseKeyKey(leaseBefore, key));
      if (lease !== 0n) tables.put('leaseKeys', leaseKeyKey(lease, key), LEASE_KEY_ROW);
    }
    // A watch may start at the compacted revision itself.
    if (revision >= this.#compacted) this.#addEvent(change, key, previous);
  }

  /** A key has one event in each revision, so a later one takes the place of the earlier one. */
  #addEvent({ revision, sub, isDelete }: EtcdRevision, key: ByteString, stored: StoredEvent_Previous): void {
    if (revision !== this.#revision) this.#events.clear();
    this.#revision = revision;
    const earlier = this.#events.get(key);
    const row = earlier?.row ?? eventKey(revision, sub);
    const previous = Math.max(earlier?.previous ?? stored, stored) as StoredEvent_Previous;
    this.#events.set(key, { row, previous });
    const type = isDelete ? 'delete' : 'put';
    this.#tables.put('events', row, encodeEvent({ type, key, previous, expired: false }));
  }
}

function checkedKey(bytes: Buffer): ByteString {
  const key = toByteString(bytes);
  if (keyFits(key)) return key;
  throw new ConfetdError(
    'invalid_argument',
    `the key ${JSON.stringify(`${byteStringToUtf8(key.slice(0, 60))}…`)} is too long: its bytes, zero bytes counted twice, may be at most ${MAX_ENCODED_KEY_BYTES}; delete it in etcd and save another snapshot`,
  );
}

function decodeKeyValue(value: Buffer): KeyValue {
  try {
    return KeyValue.decode(value);
  } catch (error) {
    throw new ConfetdError('data_loss', `its bucket "key" has a row that can't be read: ${messageOf(error)}`);
  }
}

/** A scheduled compaction counts as done: etcd finishes it at startup. */
async function readCompactedRevision(database: BoltReader): Promise<number> {
  let compacted = 0;
  for (const name of [FINISHED_COMPACTION, SCHEDULED_COMPACTION]) {
    const row = await readMetaRow(database, name);
    compacted = Math.max(compacted, (row && readRevision(row)?.revision) ?? 0);
  }
  return compacted;
}

/** Returns the last log entry that a snapshot includes, or zeros if an old etcd hasn't recorded it. */
export async function readLastEntry(database: BoltReader): Promise<LastEntry> {
  const number = async (name: string): Promise<bigint> =>
    (await readMetaRow(database, name))?.readBigUInt64BE() ?? 0n;
  return { index: await number('consistent_index'), term: await number('term') };
}

async function readMetaRow(database: BoltReader, name: string): Promise<Buffer | undefined> {
  for await (const pairs of database.pairs('meta')) {
    const found = pairs.find(({ key }: Pair) => key.toString() === name);
    if (found !== undefined) return Buffer.from(found.value);
  }
  return undefined;
}
