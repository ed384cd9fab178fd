/*
 * Writes a large deletion to the backend in bounded steps (docs/decisions/0020).
 *
 * A deletion moves values from `latest` to `past`. In a single batch, the backend would need free disk for all of them.
 * So each step moves a few values, into the space that the steps before it have freed. Only the entry's last batch
 * advances the applied position. Until then, readers get the entry's rows from its buffer, and row `applied` says that the
 * backend has a part of the next revision.
 *
 * After a crash, that part is undone before anything reads the backend, and the log applies the entry again. The steps
 * need no record for this: their rows of `past` and `runs` contain all that they have removed.
 */
import { assert, type ByteString } from '../../lib/index.ts';
import type { Backend, TableName, Write } from './backend/backend.ts';
import { eventKey, keyOfPast, LEASE_KEY_ROW, leaseKeyKey, pastKey, runKey } from './keys.ts';
import type { Memtable } from './memtable.ts';
import { appliedRow, hasUnfinishedDeletion, readApplied } from './meta.ts';
import { orderedMap } from './ordered-map.ts';
import { leaseOf } from './record.ts';
import { ENTRY_SLICE_ROWS } from './table-access.ts';
import { finalRunRow, pastRow, recordBeforeDeletion } from './versions.ts';

/** A step ends when it has this many bytes of values, or the rows of this many time slices. */
const STEP_BYTES = 2 * 1024 * 1024;
const STEP_SLICES = 15;

/** Writes that must be in the same batch. An empty group stands for other work of about the same duration. */
type Group = readonly Write[];

/** A batch to write; undefined if it is time to yield to the event loop. */
export type Step = Write[] | undefined;

/**
 * The steps that write the derived rows of a buffer, which must be the oldest memtable. Returns the writes that don't
 * fill another step, which are all of them for a small deletion.
 */
export function deletionSteps(
  backend: Backend,
  buffer: Memtable,
  revision: number,
  sliceRows: number,
): Generator<Step, Write[], void> {
  function* groups(): Generator<Group, void, void> {
    const keys = buffer.derivedRows('latest').map(([key]) => key);
    yield* inStorageOrder(backend, 'latest', keys, (key, record) => [
      { table: 'latest', key, value: undefined },
      { table: 'past', key: pastKey(revision, key), value: pastRow(record) },
      { table: 'runs', key: runKey(key, revision), value: finalRunRow(record) },
      ...leaseWrites(key, record, undefined),
    ]);
    for (const [key, value] of buffer.derivedRows('events'))
      yield [{ table: 'events', key, value: value ?? undefined }];
  }
  return inSteps(groups(), sliceRows);
}

/** Undoes the steps of a deletion that a crash has interrupted, if there is one. It may itself be interrupted. */
export async function undoUnfinishedDeletion(backend: Backend, sliceRows = ENTRY_SLICE_ROWS): Promise<void> {
  if (!hasUnfinishedDeletion(backend)) return;
  const applied = readApplied(backend);
  const revision = applied.revision + 1;
  function* groups(): Generator<Group, void, void> {
    for (const key of keysFrom(backend, 'events', eventKey(revision, 0)))
      yield [{ table: 'events', key, value: undefined }];
    yield* inStorageOrder(
      backend,
      'past',
      keysFrom(backend, 'past', pastKey(revision, '')),
      (rowKey, row) => {
        const key = keyOfPast(rowKey);
        const record = recordBeforeDeletion(row, existingRow(backend, 'runs', runKey(key, revision)));
        return [
          { table: 'past', key: rowKey, value: undefined },
          { table: 'runs', key: runKey(key, revision), value: undefined },
          { table: 'latest', key, value: record },
          ...leaseWrites(key, record, LEASE_KEY_ROW),
        ];
      },
    );
  }
  const steps = inSteps(groups(), sliceRows);
  let step = steps.next();
  for (; !step.done; step = steps.next()) if (step.value !== undefined) await backend.write(step.value);
  await backend.write([...step.value, appliedRow(applied)]);
}

function leaseWrites(key: ByteString, record: Buffer, value: Buffer | undefined): Group {
  const lease = leaseOf(record);
  return lease === 0n ? [] : [{ table: 'leaseKeys', key: leaseKeyKey(lease, key), value }];
}

/**
 * The writes that move rows of a table, in the order in which those are stored. A page is only free when all its rows
 * have gone, so in another order, most values would have been copied before the first page can be used again.
 */
function* inStorageOrder(
  backend: Backend,
  table: TableName,
  keys: Iterable<ByteString>,
  move: (key: ByteString, row: Buffer) => Group,
): Generator<Group, void, void> {
  const regions = orderedMap<ByteString[], number>();
  for (const key of keys) {
    const region = backend.regionOf(table, key);
    regions.setIfNotPresent(region, []);
    regions.get(region)?.push(key);
    yield [];
  }
  for (const region of regions.values())
    for (const key of region) yield move(key, existingRow(backend, table, key));
}

function* inSteps(groups: Iterable<Group>, sliceRows: number): Generator<Step, Write[], void> {
  let step: Write[] = [];
  let bytes = 0;
  let count = 0;
  for (const group of groups) {
    step.push(...group);
    for (const { value } of group) bytes += value?.length ?? 0;
    if (bytes >= STEP_BYTES || step.length >= STEP_SLICES * sliceRows) {
      yield step;
      step = [];
      bytes = 0;
    } else if (++count % sliceRows === 0) {
      yield undefined;
    }
  }
  return step;
}

function* keysFrom(backend: Backend, table: TableName, from: ByteString): Generator<ByteString, void, void> {
  for (let start = from; ;) {
    const rows = backend.range(table, { start, end: undefined, limit: ENTRY_SLICE_ROWS, keysOnly: true });
    if (rows.length === 0) return;
    for (const { key } of rows) yield key;
    start = `${rows.at(-1)?.key}\0`;
  }
}

function existingRow(backend: Backend, table: TableName, key: ByteString): Buffer {
  const row = backend.get(table, key);
  assert(row !== undefined, `a deleted key's row of table ${table} is missing`);
  return row;
}
