import { assert } from '../../src/lib/assert.ts';
import { toByteString, toBytes } from '../../src/lib/bytes.ts';
import { ConfetdError } from '../../src/lib/errors.ts';
import {
  type Backend,
  type BackendCopy,
  HISTORY_TABLES,
  type Row,
  type RowRange,
  type StateSize,
  TABLES,
  type TableName,
  type Write,
} from '../../src/store/mvcc/backend/backend.ts';
import { type OrderedMap, orderedMap } from '../../src/store/mvcc/ordered-map.ts';
import { EMPTY_VALUE } from '../../src/store/mvcc/record.ts';

const CHUNK_BYTES = 64 * 1024;

export interface MemoryBackendOptions {
  /** Awaited before each write is applied, to simulate latency. A crash during the wait loses the whole write. */
  readonly writing?: () => Promise<void>;
}

/** An in-memory backend for simulations and tests. Like a disk, it outlives the stores that are opened on it. */
export class MemoryBackend implements Backend {
  readonly #tables = new Map<TableName, OrderedMap<Buffer>>(TABLES.map((name) => [name, orderedMap()]));
  readonly #writing: () => Promise<void>;
  #bytes = 0;
  #historyBytes = 0;

  constructor(options: MemoryBackendOptions = {}) {
    this.#writing = options.writing ?? (() => Promise.resolve());
  }

  get(table: TableName, key: string): Buffer | undefined {
    return this.#table(table).get(key);
  }

  range(table: TableName, { start, end, limit, reverse = false, keysOnly = false }: RowRange): Row[] {
    const rows: Row[] = [];
    const tree = this.#table(table);
    const pairs = reverse ? tree.entriesReversed(end, undefined, true) : tree.entries(start);
    for (const [key, value] of pairs) {
      if (rows.length >= limit || (reverse ? key < start : end !== undefined && key >= end)) break;
      rows.push({ key, value: keysOnly ? EMPTY_VALUE : value });
    }
    return rows;
  }

  async write(writes: Iterable<Write>): Promise<void> {
    await this.#writing();
    for (const { table, key, value } of [...writes]) this.#set(table, key, value);
  }

  /** Differs from the order of the keys, as on a disk. */
  regionOf(_table: TableName, key: string): number {
    return key.charCodeAt(key.length - 1) % 3;
  }

  size(): StateSize {
    return { total: this.#bytes, inUse: this.#bytes, history: this.#historyBytes };
  }

  async copy(): Promise<BackendCopy> {
    const frames: Buffer[] = [];
    let bytes = 0;
    for (const [at, name] of TABLES.entries()) {
      for (const [key, value] of this.#table(name).entries()) {
        const head = Buffer.alloc(9);
        head[0] = at;
        head.writeUInt32BE(key.length, 1);
        head.writeUInt32BE(value.length, 5);
        frames.push(head, toBytes(key), value);
        bytes += head.length + key.length + value.length;
      }
    }
    const all = Buffer.concat(frames);
    return {
      bytes,
      async *chunks() {
        for (let at = 0; at < all.length; at += CHUNK_BYTES) yield all.subarray(at, at + CHUNK_BYTES);
      },
      async close() {},
    };
  }

  async close(): Promise<void> {}

  /** Creates a backend from the bytes of a {@link copy}. */
  static async import(
    chunks: AsyncIterable<Buffer>,
    options: MemoryBackendOptions = {},
  ): Promise<MemoryBackend> {
    const backend = new MemoryBackend(options);
    const parts: Buffer[] = [];
    for await (const chunk of chunks) parts.push(Buffer.from(chunk));
    const all = Buffer.concat(parts);
    let at = 0;
    while (at < all.length) {
      const name = TABLES[all[at] ?? TABLES.length];
      const valueAt = at + 9 + (at + 9 <= all.length ? all.readUInt32BE(at + 1) : 0);
      const end = valueAt + (at + 9 <= all.length ? all.readUInt32BE(at + 5) : 0);
      if (name === undefined || at + 9 > all.length || end > all.length) {
        throw new ConfetdError(
          'data_loss',
          `the snapshot is damaged or truncated at byte ${at}; send it again`,
        );
      }
      backend.#set(name, toByteString(all.subarray(at + 9, valueAt)), all.subarray(valueAt, end));
      at = end;
    }
    return backend;
  }

  #table(name: TableName): OrderedMap<Buffer> {
    const table = this.#tables.get(name);
    assert(table !== undefined, `no table ${name}`);
    return table;
  }

  #set(name: TableName, key: string, value: Buffer | undefined): void {
    checkRowKey(name, key);
    const table = this.#table(name);
    const old = table.get(key);
    let added = 0;
    if (old !== undefined) added -= key.length + old.length;
    if (value === undefined) {
      table.delete(key);
    } else {
      table.set(key, value);
      added += key.length + value.length;
    }
    this.#bytes += added;
    if (HISTORY_TABLES.includes(name)) this.#historyBytes += added;
  }
}

/** The backend on disk can't store an empty key, so this one rejects it. */
function checkRowKey(table: TableName, key: string): void {
  assert(key.length > 0, `an empty key in table ${table}`);
}
