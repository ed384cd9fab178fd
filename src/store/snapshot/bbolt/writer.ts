import { assert } from '../../../lib/index.ts';
import type { DiskFile } from '../../../lib/io/index.ts';
import {
  BRANCH_PAGE,
  BUCKET_BYTES,
  BUCKET_ELEMENT,
  ELEMENT_BYTES,
  FREELIST_PAGE,
  LEAF_PAGE,
  META_PAGE,
  PAGE_HEADER_BYTES,
  writeMeta,
  writePageHeader,
  writeUint64,
} from './format.ts';

const PAGE_BYTES = 4096;
const FREELIST_PAGE_ID = 2;
const FIRST_DATA_PAGE = 3;
/** Pages are collected up to this size and written together. */
const WRITE_BYTES = 512 * 1024;
/** A branch page of bbolt has at least two children, and the number of elements in a page has 16 bits. */
const MIN_CHILDREN = 2;
const MAX_ELEMENTS = 0xffff;
const EMPTY = Buffer.alloc(0);

/** An element of a leaf (`value`) or of a branch (`child`, the page that contains this key and those after it). */
interface Element {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly child: number;
}

/** A page that is being filled. */
class OpenPage {
  elements: Element[] = [];
  bytes = PAGE_HEADER_BYTES;

  add(element: Element): void {
    this.elements.push(element);
    this.bytes += elementBytes(element);
  }

  fits(element: Element): boolean {
    return this.bytes + elementBytes(element) <= PAGE_BYTES && this.elements.length < MAX_ELEMENTS;
  }
}

function elementBytes({ key, value }: Element): number {
  return ELEMENT_BYTES + key.length + value.length;
}

/**
 * Writes a bbolt database sequentially: one bucket after another, with keys in ascending order. The trees are built
 * from the leaves up, so that memory holds only one page of each level and the pages waiting to be written.
 */
export class BoltWriter {
  readonly #file: DiskFile;
  readonly #buckets = new Map<string, number>();
  /** Finished pages, and the file offset of the first one. */
  #finished: Buffer[] = [];
  #finishedBytes = 0;
  #position = FIRST_DATA_PAGE * PAGE_BYTES;
  #nextPage = FIRST_DATA_PAGE;
  /** The open pages of the current bucket: its leaf, the branch above it, and so on. */
  #levels: OpenPage[] = [];
  /** The flags of the elements in its leaves. */
  #leafFlags = 0;
  #bucket: string | undefined;
  #lastKey: Buffer = EMPTY;

  /** The file must be empty; the caller must sync and close it. */
  constructor(file: DiskFile) {
    this.#file = file;
  }

  /** Begins a bucket, and ends the previous one. */
  async bucket(name: string): Promise<void> {
    this.#endBucket();
    assert(!this.#buckets.has(name), `bucket ${name} can be written only once`);
    this.#bucket = name;
    this.#levels = [new OpenPage()];
    this.#lastKey = EMPTY;
    await this.#drain();
  }

  /**
   * Adds a pair to the open bucket; neither buffer may be modified until the writer is drained. Returns undefined if
   * the caller may continue, or else a promise to wait for.
   */
  put(key: Buffer, value: Buffer): Promise<void> | undefined {
    assert(this.#bucket !== undefined, 'no bucket is open');
    assert(
      key.length > 0 && this.#lastKey.compare(key) < 0,
      'the keys of a bucket must be in ascending order',
    );
    this.#lastKey = key;
    this.#add(0, { key, value, child: 0 });
    return this.#finishedBytes >= WRITE_BYTES ? this.#drain() : undefined;
  }

  /** Completes the file; resolves with its size in bytes. */
  async end(): Promise<number> {
    this.#endBucket();
    const buckets = [...this.#buckets].map(([name, root]) => ({ name: Buffer.from(name), root }));
    buckets.sort((a, b) => a.name.compare(b.name));
    this.#levels = [new OpenPage()];
    this.#leafFlags = BUCKET_ELEMENT;
    for (const { name, root } of buckets) {
      const value = Buffer.alloc(BUCKET_BYTES);
      writeUint64(value, root, 0);
      this.#add(0, { key: name, value, child: 0 });
    }
    const root = this.#endTree();
    await this.#drain();
    const pages = this.#nextPage;
    const head = Buffer.alloc(FIRST_DATA_PAGE * PAGE_BYTES);
    for (const page of [0, 1]) {
      const target = head.subarray(page * PAGE_BYTES);
      writePageHeader(target, { page, flags: META_PAGE, count: 0, overflow: 0 });
      const meta = { pageBytes: PAGE_BYTES, root, freelist: FREELIST_PAGE_ID, pages, transaction: 1 - page };
      writeMeta(target.subarray(PAGE_HEADER_BYTES), meta);
    }
    const freelist = { page: FREELIST_PAGE_ID, flags: FREELIST_PAGE, count: 0, overflow: 0 };
    writePageHeader(head.subarray(FREELIST_PAGE_ID * PAGE_BYTES), freelist);
    await this.#file.write(0, head);
    return pages * PAGE_BYTES;
  }

  #endBucket(): void {
    if (this.#bucket === undefined) return;
    this.#buckets.set(this.#bucket, this.#endTree());
    this.#bucket = undefined;
  }

  #add(depth: number, element: Element): void {
    let open = this.#levels[depth];
    if (open === undefined) {
      open = new OpenPage();
      this.#levels[depth] = open;
    }
    const minElements = depth === 0 ? 1 : MIN_CHILDREN + 1;
    if (open.elements.length >= minElements && !open.fits(element)) {
      // Move the last child to the next page, which could otherwise end up with only one.
      const moved = depth === 0 ? undefined : open.elements.pop();
      this.#finish(depth, open);
      open = new OpenPage();
      this.#levels[depth] = open;
      if (moved !== undefined) open.add(moved);
    }
    open.add(element);
  }

  /** Writes the open pages of the tree; returns its root page. */
  #endTree(): number {
    for (let depth = 0; ; depth++) {
      const open = this.#levels[depth] as OpenPage;
      const [first] = open.elements;
      if (depth === this.#levels.length - 1) {
        if (depth > 0 && open.elements.length === 1) return (first as Element).child;
        return this.#emit(depth, open);
      }
      this.#finish(depth, open);
    }
  }

  /** Writes a page and adds it to the level above. */
  #finish(depth: number, open: OpenPage): void {
    const [first] = open.elements;
    assert(first !== undefined, 'a page below another has elements');
    const child = this.#emit(depth, open);
    this.#add(depth + 1, { key: first.key, value: EMPTY, child });
  }

  #emit(depth: number, { elements, bytes }: OpenPage): number {
    const pages = Math.ceil(bytes / PAGE_BYTES);
    const target = Buffer.alloc(pages * PAGE_BYTES);
    const page = this.#nextPage;
    const flags = depth === 0 ? LEAF_PAGE : BRANCH_PAGE;
    writePageHeader(target, { page, flags, count: elements.length, overflow: pages - 1 });
    let at = PAGE_HEADER_BYTES;
    let data = at + elements.length * ELEMENT_BYTES;
    for (const { key, value, child } of elements) {
      if (depth === 0) {
        target.writeUInt32LE(this.#leafFlags, at);
        target.writeUInt32LE(data - at, at + 4);
        target.writeUInt32LE(key.length, at + 8);
        target.writeUInt32LE(value.length, at + 12);
      } else {
        target.writeUInt32LE(data - at, at);
        target.writeUInt32LE(key.length, at + 4);
        writeUint64(target, child, at + 8);
      }
      target.set(key, data);
      target.set(value, data + key.length);
      data += key.length + value.length;
      at += ELEMENT_BYTES;
    }
    this.#nextPage += pages;
    this.#finished.push(target);
    this.#finishedBytes += target.length;
    return page;
  }

  async #drain(): Promise<void> {
    if (this.#finishedBytes === 0) return;
    const bytes = Buffer.concat(this.#finished, this.#finishedBytes);
    this.#finished = [];
    this.#finishedBytes = 0;
    await this.#file.write(this.#position, bytes);
    this.#position += bytes.length;
  }
}
