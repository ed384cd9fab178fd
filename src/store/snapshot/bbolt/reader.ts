import { ConfetdError } from '../../../lib/index.ts';
import type { ReadOnlyFile } from '../../../lib/io/index.ts';
import {
  BRANCH_PAGE,
  BUCKET_BYTES,
  BUCKET_ELEMENT,
  ELEMENT_BYTES,
  LEAF_PAGE,
  META_BYTES,
  type Meta,
  PAGE_HEADER_BYTES,
  readMeta,
  readPageHeader,
  readUint64,
} from './format.ts';

const MIN_PAGE_BYTES = 1024;
const MAX_PAGE_BYTES = 64 * 1024;
/** Bytes read at once: in a tree that was written in order, neighbouring pages are usually needed together. */
const WINDOW_BYTES = 512 * 1024;
/** Maximum size of a page with its overflow pages. A value can't be larger than a request to etcd. */
const MAX_SPAN_BYTES = 512 * 1024 * 1024;
/** A tree of this height would have more leaves than fit into a file. */
const MAX_DEPTH = 32;

export interface Pair {
  readonly key: Buffer;
  readonly value: Buffer;
}

interface Element extends Pair {
  readonly flags: number;
  /** The child page, for an element of a branch. */
  readonly child: number;
}

/**
 * Reads a bbolt database that nothing is writing to. Whatever the file contains, it reads only within bounds and
 * terminates: an invalid tree fails with `data_loss`, naming the page.
 */
export class BoltReader {
  readonly #file: ReadOnlyFile;
  readonly #meta: Meta;
  readonly #roots: ReadonlyMap<string, Buffer>;
  #window: { readonly start: number; readonly bytes: Buffer } = { start: 0, bytes: Buffer.alloc(0) };
  #pagesRead = 0;

  private constructor(file: ReadOnlyFile, meta: Meta, roots: ReadonlyMap<string, Buffer>) {
    this.#file = file;
    this.#meta = meta;
    this.#roots = roots;
  }

  /** The database is the first `bytes` bytes of the file, which the caller must close. */
  static async open(file: ReadOnlyFile, bytes: number): Promise<BoltReader> {
    const meta = await findMeta(file);
    if (meta === undefined) {
      throw new ConfetdError('data_loss', 'it is not a bbolt database: it has no valid meta page');
    }
    if (meta.pages * meta.pageBytes > bytes) {
      throw new ConfetdError(
        'data_loss',
        `it is truncated: it should have ${meta.pages * meta.pageBytes} bytes but has ${bytes}`,
      );
    }
    const roots = new Map<string, Buffer>();
    const tree = new BoltReader(file, meta, roots);
    for await (const elements of tree.#leaves(meta.root)) {
      for (const { key, value, flags } of elements) {
        if (flags !== BUCKET_ELEMENT || value.length < BUCKET_BYTES) throw corruptPageError(meta.root);
        roots.set(key.toString('latin1'), Buffer.from(value));
      }
    }
    return tree;
  }

  /** Size of the database in bytes, including free pages. */
  get bytes(): number {
    return this.#meta.pages * this.#meta.pageBytes;
  }

  /** The share of the pages that has been read, from 0 to 1. Free pages are never read. */
  get fractionRead(): number {
    return Math.min(1, this.#pagesRead / this.#meta.pages);
  }

  /** Names of the buckets, in order. */
  get buckets(): readonly string[] {
    return [...this.#roots.keys()];
  }

  /** The pairs of a bucket in key order, page by page; none if the bucket doesn't exist. */
  async *pairs(bucket: string): AsyncGenerator<readonly Pair[], void, undefined> {
    const bucketHeader = this.#roots.get(bucket);
    if (bucketHeader === undefined) return;
    const root = readUint64(bucketHeader, 0);
    // The page of a small bucket is stored in the bucket's header (an inline bucket).
    if (root === 0) yield leafPairs(parseElements(bucketHeader.subarray(BUCKET_BYTES), LEAF_PAGE, 0), 0);
    else for await (const elements of this.#leaves(root)) yield leafPairs(elements, root);
  }

  /** The leaves of a tree from left to right. */
  async *#leaves(root: number): AsyncGenerator<readonly Element[], void, undefined> {
    /** Pages still to visit, the next one last. */
    const stack = [{ page: root, depth: 0 }];
    // Limits the number of visits, because a damaged tree may contain a cycle.
    let visitsLeft = this.#meta.pages;
    let last: Buffer | undefined;
    for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
      const { page, depth } = next;
      if (visitsLeft-- === 0 || depth > MAX_DEPTH) throw corruptPageError(page);
      const bytes = await this.#read(page);
      const { flags } = readPageHeader(bytes);
      const elements = parseElements(bytes, flags, page);
      if (flags === BRANCH_PAGE) {
        for (const { child } of elements.toReversed()) stack.push({ page: child, depth: depth + 1 });
        continue;
      }
      for (const { key } of elements) {
        if (last !== undefined && last.compare(key) >= 0) throw corruptPageError(page);
        last = key;
      }
      // A copy, because the page's memory may be reused.
      last = last && Buffer.from(last);
      yield elements;
    }
  }

  /** Reads a page with its overflow pages. */
  async #read(page: number): Promise<Buffer> {
    const { pageBytes, pages } = this.#meta;
    if (page < 2 || page >= pages) throw corruptPageError(page);
    const head = await this.#bytes(page * pageBytes, pageBytes);
    const header = readPageHeader(head);
    const span = header.overflow + 1;
    if (header.page !== page || page + span > pages || span * pageBytes > MAX_SPAN_BYTES)
      throw corruptPageError(page);
    this.#pagesRead += span;
    return span === 1 ? head : await this.#bytes(page * pageBytes, span * pageBytes);
  }

  async #bytes(position: number, length: number): Promise<Buffer> {
    const { start, bytes } = this.#window;
    if (position < start || position + length > start + bytes.length) {
      const window = await this.#file.read(position, Math.max(length, WINDOW_BYTES));
      if (window.length < length) throw new ConfetdError('data_loss', `it is truncated at byte ${position}`);
      this.#window = { start: position, bytes: window };
      return window.subarray(0, length);
    }
    return bytes.subarray(position - start, position - start + length);
  }
}

/**
 * The newer of the two valid meta pages. The position of the second one depends on the page size, which is stored in
 * the first.
 */
async function findMeta(file: ReadOnlyFile): Promise<Meta | undefined> {
  const head = await file.read(0, 2 * MAX_PAGE_BYTES);
  let found = metaAt(head, 0, undefined);
  for (let pageBytes = MIN_PAGE_BYTES; pageBytes <= MAX_PAGE_BYTES; pageBytes *= 2) {
    const second = metaAt(head, pageBytes, pageBytes);
    if (second !== undefined && second.transaction > (found?.transaction ?? -1)) found = second;
  }
  return found;
}

function metaAt(head: Buffer, position: number, pageBytes: number | undefined): Meta | undefined {
  const at = position + PAGE_HEADER_BYTES;
  const meta = readMeta(head.subarray(at, at + META_BYTES));
  if (meta === undefined) return undefined;
  const size = meta.pageBytes;
  const isValidSize = size >= MIN_PAGE_BYTES && size <= MAX_PAGE_BYTES && (size & (size - 1)) === 0;
  return isValidSize && (pageBytes === undefined || pageBytes === size) ? meta : undefined;
}

function parseElements(bytes: Buffer, flags: number, page: number): readonly Element[] {
  if (bytes.length < PAGE_HEADER_BYTES || (flags !== BRANCH_PAGE && flags !== LEAF_PAGE))
    throw corruptPageError(page);
  const { count } = readPageHeader(bytes);
  if (PAGE_HEADER_BYTES + count * ELEMENT_BYTES > bytes.length) throw corruptPageError(page);
  const elements: Element[] = [];
  for (let at = PAGE_HEADER_BYTES; elements.length < count; at += ELEMENT_BYTES) {
    const isLeaf = flags === LEAF_PAGE;
    const start = at + bytes.readUInt32LE(isLeaf ? at + 4 : at);
    const middle = start + bytes.readUInt32LE(isLeaf ? at + 8 : at + 4);
    const end = isLeaf ? middle + bytes.readUInt32LE(at + 12) : middle;
    if (end > bytes.length) throw corruptPageError(page);
    elements.push({
      key: bytes.subarray(start, middle),
      value: bytes.subarray(middle, end),
      flags: isLeaf ? bytes.readUInt32LE(at) : 0,
      child: isLeaf ? 0 : readUint64(bytes, at + 8),
    });
  }
  return elements;
}

/** Returns the pairs of a leaf. Nested buckets are not supported. */
function leafPairs(elements: readonly Element[], page: number): readonly Pair[] {
  if (elements.some(({ flags }) => flags !== 0)) throw corruptPageError(page);
  return elements;
}

function corruptPageError(page: number): ConfetdError {
  return new ConfetdError('data_loss', `it is damaged at page ${page}`);
}
