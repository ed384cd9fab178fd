import type { ByteString } from '../../../lib/index.js';
import type { DiskFile } from '../../../lib/io/index.js';
import { TABLES, type TableName } from './backend.js';
import {
  FREE_TREE_AT,
  MAIN_TREE_AT,
  META_BYTES,
  META_TXN_AT,
  PAGE_SIZE_AT,
  SUB_TREE,
  TREE_BYTES,
  TREE_FLAGS,
  uint64At,
} from './lmdb-format.js';
import { type TreeVisitor, TreeWalker } from './lmdb-trees.js';
import {
  CHECKSUM_BYTES,
  keyChecksum,
  rowChecksum,
  storedKeyChecksum,
  storedRowChecksum,
  tableSeed,
} from './row-codec.js';

/** Pages that are verified in one transaction. While that is open, LMDB can't reuse pages, and the file grows. */
const TRANSACTION_PAGES = 4_096;

export interface VerifierOptions {
  readonly file: Pick<DiskFile, 'read'>;
  /** If the file is being written: keeps LMDB from reusing the current pages until `done` is called. */
  readonly pin?: () => { done(): void };
  /** Receives the checksum of each key that exists from the beginning to the end, and of some others. */
  readonly onKey?: (table: TableName, checksum: number) => void;
  readonly signal?: AbortSignal;
  readonly transactionPages?: number;
}

/**
 * Verifies every page and row of a database. Rejects with a description of the first damage, or with the signal's
 * reason.
 */
export async function verifyDatabase(options: VerifierOptions): Promise<void> {
  const { file, pin, onKey, signal, transactionPages = TRANSACTION_PAGES } = options;
  const remaining = [...TABLES];
  let from: ByteString | undefined;
  while (remaining.length > 0) {
    const pinned = pin?.();
    try {
      const { walker, trees } = await verifyCatalog(file, signal);
      const maxPages = pinned === undefined ? Infinity : walker.pagesRead + transactionPages;
      const shouldPause = () => {
        signal?.throwIfAborted();
        return walker.pagesRead >= maxPages;
      };
      for (let table = remaining[0]; table !== undefined; table = remaining[0]) {
        const tree = trees.get(table);
        from =
          tree && (await walker.walk(tree, { ...rowVisitor(table, onKey), from: from ?? '', shouldPause }));
        if (from !== undefined) break;
        remaining.shift();
      }
    } finally {
      pinned?.done();
    }
  }
}

/** Verifies the list of free pages and the list of tables, and returns the descriptions of the tables' trees. */
export async function verifyCatalog(
  file: Pick<DiskFile, 'read'>,
  signal?: AbortSignal,
): Promise<{ readonly walker: TreeWalker; readonly trees: ReadonlyMap<string, Buffer> }> {
  const meta = await readCurrentMeta(file, signal);
  const walker = new TreeWalker(file, meta);
  await walker.walk(meta.subarray(FREE_TREE_AT), {
    // The keys are little-endian numbers.
    keyOf: (page, start, end) => Buffer.from(page.subarray(start, end)).reverse().toString('latin1'),
    nodeFlags: 0,
    visit: (key, bytes, start, end) => key.length === 8 && claimFreePages(walker, bytes.subarray(start, end)),
  });
  const trees = new Map<string, Buffer>();
  await walker.walk(meta.subarray(MAIN_TREE_AT), {
    keyOf: byteKey,
    nodeFlags: SUB_TREE,
    visit: (name, bytes, start, end) => {
      trees.set(name.replace(/\0$/, ''), bytes.subarray(start, end));
      return end - start === TREE_BYTES && bytes.readUInt16LE(start + TREE_FLAGS) === 0;
    },
  });
  // LMDB would replace a table whose name is damaged by an empty one. Other versions have more tables, or fewer.
  const missing = TABLES.filter((table) => !trees.has(table));
  if (missing.length > 0 && trees.size > TABLES.length - missing.length)
    throw new Error(`table ${missing[0]} is missing`);
  return { walker, trees };
}

/** A read that overlaps a commit may return parts of two versions of a meta page, so two reads must agree. */
async function readCurrentMeta(
  file: Pick<DiskFile, 'read'>,
  signal: AbortSignal | undefined,
): Promise<Buffer> {
  const pageBytes = (await file.read(0, META_BYTES)).readUInt32LE(PAGE_SIZE_AT);
  const read = () => file.read(0, pageBytes + META_BYTES);
  for (;;) {
    signal?.throwIfAborted();
    const [pages, again] = await Promise.all([read(), read()]);
    if (!pages.equals(again)) continue;
    const txn = Math.max(uint64At(pages, META_TXN_AT), uint64At(pages, pageBytes + META_TXN_AT));
    return pages.subarray((txn % 2) * pageBytes);
  }
}

/**
 * A list of free pages is its length and that many entries, 8 bytes each. An entry is 0 if it is unused, a page number,
 * or the negative length of a run whose first page is the next entry.
 */
function claimFreePages(walker: TreeWalker, list: Buffer): boolean {
  const end = list.length < 8 ? Infinity : 8 * (uint64At(list, 0) + 1);
  if (end > list.length) return false;
  for (let at = 8; at < end; at += 8) {
    const entry = Number(list.readBigInt64LE(at));
    if (entry > 0) walker.claim(entry, 1);
    if (entry >= 0) continue;
    at += 8;
    if (at + 8 > list.length) return false;
    walker.claim(uint64At(list, at), -entry);
  }
  return true;
}

function rowVisitor(table: TableName, onKey: VerifierOptions['onKey']): TreeVisitor {
  const seed = tableSeed(table);
  return {
    keyOf: byteKey,
    nodeFlags: 0,
    visit: (key, bytes, start, end) => {
      const ofKey = keyChecksum(seed, key);
      onKey?.(table, ofKey);
      return (
        end - start >= CHECKSUM_BYTES &&
        storedKeyChecksum(bytes, end) === ofKey &&
        storedRowChecksum(bytes, end) === rowChecksum(ofKey, bytes, start, end - CHECKSUM_BYTES)
      );
    },
  };
}

function byteKey(page: Buffer, start: number, end: number): ByteString {
  return page.toString('latin1', start, end);
}
