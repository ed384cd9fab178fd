import { type ByteString, crc32c, writeByteString } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { Row } from './backend/backend.ts';
import { pastKey } from './keys.ts';
import { RevisionScan, type ScannedRows } from './read/revision-scan.ts';
import { valueEndOf } from './record.ts';
import type { TableReads } from './table-access.ts';

/** A hash takes about a second for a million keys, so it alternates between working and pausing for this long. */
export const HASH_STEP_MS = 1;
/** Rows per chunk; the number adapts so that a chunk has about `CHUNK_BYTES`. */
const MAX_CHUNK_ROWS = 100;
const INITIAL_CHUNK_ROWS = 8;
const CHUNK_BYTES = 128 * 1024;
/** Enough for the length of any row's key, and the key. */
const KEY_BUFFER_BYTES = 2_048;

/** The hash that members compare: with equal revisions and compacted revisions, the hashes must be equal. */
export interface StoreHash {
  readonly hash: number;
  readonly revision: number;
  readonly compactedRevision: number;
}

/**
 * CRC32C of every version that is readable between two revisions, both inclusive: first the keys as they were at the
 * later one, then the versions that ended in between. It doesn't depend on the progress of background deletion, on
 * later writes or on where runs end, which may all differ between members.
 */
export class VersionHash {
  readonly #tables: TableReads;
  readonly #keys: RevisionScan;
  /** The rows of `past` that remain. `start` is undefined after the last one. */
  readonly #past: { start: ByteString | undefined; readonly end: ByteString };
  readonly #keyBuffer = Buffer.alloc(KEY_BUFFER_BYTES);
  #hash = crc32c(0, Buffer.from('key'));
  #chunkRows = INITIAL_CHUNK_ROWS;

  constructor(tables: TableReads, compacted: number, revision: number) {
    this.#tables = withoutCache(tables);
    this.#keys = new RevisionScan(this.#tables, { start: '', end: undefined }, revision);
    this.#past = { start: pastKey(compacted + 1, ''), end: pastKey(revision + 1, '') };
  }

  get done(): boolean {
    return this.#past.start === undefined;
  }

  get value(): number {
    return this.#hash;
  }

  /** Adds versions for {@link HASH_STEP_MS}. */
  step(clock: Clock): void {
    const deadlineMs = clock.monotonicMs() + HASH_STEP_MS;
    while (this.#past.start !== undefined) {
      const { visible, skipped } = this.#keys.done
        ? this.#readPast(this.#past.start)
        : this.#keys.slice(this.#chunkRows);
      for (const row of visible) this.#add(row);
      this.#adaptChunkSize([...visible, ...skipped]);
      if (clock.monotonicMs() >= deadlineMs) return;
    }
  }

  #readPast(start: ByteString): ScannedRows {
    const range = { start, end: this.#past.end, limit: this.#chunkRows };
    const { rows, resumeAfter } = this.#tables.chunk('past', range);
    this.#past.start = resumeAfter === undefined ? undefined : `${resumeAfter}\0`;
    return { visible: rows, skipped: [] };
  }

  /** Adds the length of the row's key, the key, and the record up to the end of its value. */
  #add({ key, value }: Row): void {
    const buffer = this.#keyBuffer;
    const end = writeByteString(buffer, buffer.writeUInt32BE(key.length), key);
    this.#hash = crc32c(crc32c(this.#hash, buffer, 0, end), value, 0, valueEndOf(value));
  }

  #adaptChunkSize(rows: readonly Row[]): void {
    if (rows.length === 0) return;
    const bytes = rows.reduce((sum, { value }) => sum + value.length, 0);
    this.#chunkRows = Math.min(Math.max(Math.floor((CHUNK_BYTES * rows.length) / bytes), 1), MAX_CHUNK_ROWS);
  }
}

/** Members compare their hashes to find damage on a disk, which a cached row would hide. */
function withoutCache(tables: TableReads): TableReads {
  const range: TableReads['range'] = (table, rows) => tables.range(table, { ...rows, bypassesCache: true });
  return {
    get: (table, key) => range(table, { start: key, end: `${key}\0`, limit: 1 })[0]?.value,
    range,
    chunk: (table, rows) => tables.chunk(table, { ...rows, bypassesCache: true }),
  };
}
