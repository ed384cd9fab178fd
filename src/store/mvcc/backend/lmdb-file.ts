import { ConfetdError } from '../../../lib/index.js';

/*
 * The part of LMDB's file format (library version 1.0, 64-bit) that is checked here. All numbers are little-endian.
 *
 * Page header, 24 bytes: page number (8), transaction number (8), padding (2), flags (2), the end of the node pointers
 * and the start of the nodes (2 each; like the pointers, relative to the end of the header). In an overflow page the
 * last four bytes are the number of pages it spans.
 *
 * Meta page, after the header: magic (4), version (4), address (8), map size (8), the descriptions of two trees (48
 * each; the first field of the first one is the page size), number of the last page (8). In a copy the second meta page
 * is the current one.
 */
const HEADER_BYTES = 24;
const FLAGS = 18;
const LOWER = 20;
const UPPER = 22;
const MAGIC_AT = HEADER_BYTES;
const MAGIC = 0xbeefc0de;
const PAGE_SIZE_AT = HEADER_BYTES + 24;
/** The last field of each tree's description: the page number of the root. */
const ROOTS_AT = [HEADER_BYTES + 64, HEADER_BYTES + 112];
/** The root of an empty tree, as {@link uint48At} reads it. */
const NO_PAGE = 2 ** 48 - 1;
const LAST_PAGE_AT = HEADER_BYTES + 120;
export const META_BYTES = LAST_PAGE_AT + 8;
const META_PAGES = 2;
/** An upper bound for the pages that a transaction leaves unwritten at the end of the file. */
const UNWRITTEN_PAGES = 1_024;

const BRANCH = 0x01;
const LEAF = 0x02;
const OVERFLOW = 0x04;
const META = 0x08;

const NODE_HEADER_BYTES = 8;
/**
 * Flags of a node in a leaf: its value is stored in overflow pages, or it describes a table. No other kinds are used.
 */
const BIG_DATA = 0x01;
const SUB_TREE = 0x02;
/** Size of the reference that a leaf holds instead of a value with overflow pages. */
const OVERFLOW_REFERENCE_BYTES = 24;

/**
 * Checks a compacted copy page by page while it is received. LMDB maps the file and trusts it: a missing or malformed
 * page would crash the process that reads it. This verifies that each page is complete, has the right number and points
 * only within bounds; it doesn't detect changed values.
 */
export class CopyValidator {
  #partialPage: Buffer = Buffer.alloc(0);
  #pageBytes = 0;
  #lastPage = 0;
  #page = 0;
  /** Remaining pages of an overflow value, which have no header. */
  #overflowPagesLeft = 0;

  /** Throws `data_loss` at the first malformed page. */
  add(chunk: Buffer): void {
    let bytes = this.#partialPage.length === 0 ? chunk : Buffer.concat([this.#partialPage, chunk]);
    if (this.#pageBytes === 0) {
      this.#partialPage = Buffer.from(bytes);
      if (bytes.length < META_BYTES) return;
      this.#pageBytes = this.#readPageSize(bytes);
    }
    const pageBytes = this.#pageBytes;
    let at = 0;
    for (; bytes.length - at >= pageBytes; at += pageBytes)
      this.#checkPage(bytes.subarray(at, at + pageBytes));
    bytes = bytes.subarray(at);
    // A copy, because the caller may reuse the chunk's memory.
    this.#partialPage = Buffer.from(bytes);
  }

  /** Throws `data_loss` if the copy is incomplete. */
  end(): void {
    if (
      this.#pageBytes === 0 ||
      this.#partialPage.length > 0 ||
      this.#overflowPagesLeft > 0 ||
      this.#page !== this.#lastPage + 1
    ) {
      throw this.#damagedError();
    }
  }

  #readPageSize(meta: Buffer): number {
    const pageBytes = meta.readUInt32LE(PAGE_SIZE_AT);
    const isPowerOfTwo = (pageBytes & (pageBytes - 1)) === 0;
    if (meta.readUInt32LE(MAGIC_AT) !== MAGIC || !isPowerOfTwo || pageBytes < 512 || pageBytes > 65_536) {
      throw this.#damagedError();
    }
    return pageBytes;
  }

  #checkPage(page: Buffer): void {
    const number = this.#page++;
    if (number >= META_PAGES && number > this.#lastPage) throw this.#damagedError();
    if (this.#overflowPagesLeft > 0) {
      this.#overflowPagesLeft--;
      return;
    }
    const flags = page.readUInt16LE(FLAGS);
    const isValid =
      uint48At(page, 0) === number &&
      page.readUInt16LE(6) === 0 &&
      (number < META_PAGES
        ? flags === META && this.#checkMeta(page)
        : flags === BRANCH || flags === LEAF
          ? this.#checkTree(page, flags)
          : flags === OVERFLOW && this.#checkOverflow(page));
    if (!isValid) throw this.#damagedError();
  }

  #checkMeta(page: Buffer): boolean {
    this.#lastPage = uint48At(page, LAST_PAGE_AT);
    return page.readUInt32LE(MAGIC_AT) === MAGIC && page.readUInt32LE(PAGE_SIZE_AT) === page.length;
  }

  #checkOverflow(page: Buffer): boolean {
    const pages = page.readUInt32LE(LOWER);
    this.#overflowPagesLeft = pages - 1;
    return pages > 0 && this.#page + this.#overflowPagesLeft <= this.#lastPage + 1;
  }

  #checkTree(page: Buffer, flags: number): boolean {
    const lower = page.readUInt16LE(LOWER);
    const upper = page.readUInt16LE(UPPER);
    const pageBytes = page.length;
    if (lower > upper || upper > pageBytes - HEADER_BYTES) return false;
    for (let at = 0; at < lower; at += 2) {
      const node = HEADER_BYTES + page.readUInt16LE(HEADER_BYTES + at);
      if (node < HEADER_BYTES + upper || node + NODE_HEADER_BYTES > pageBytes) return false;
      const keyBytes = page.readUInt16LE(node + 6);
      let end = node + NODE_HEADER_BYTES + keyBytes;
      if (flags === BRANCH) {
        const child = uint48At(page, node);
        if (child < META_PAGES || child > this.#lastPage) return false;
      } else {
        const kind = page.readUInt16LE(node + 4);
        if (kind > SUB_TREE) return false;
        end += kind === BIG_DATA ? OVERFLOW_REFERENCE_BYTES : page.readUInt32LE(node);
      }
      if (end > pageBytes) return false;
    }
    return true;
  }

  #damagedError(): ConfetdError {
    return new ConfetdError(
      'data_loss',
      `the snapshot is damaged or truncated at page ${this.#page}; send it again`,
    );
  }
}

/**
 * The minimum length of a file with this meta page, given the start of the page; undefined if it isn't a meta page. The
 * file must include the roots of both trees. Its last pages may never have been written, if a transaction allocated and
 * freed them.
 */
export function minFileLength(
  meta: Buffer,
): { readonly pageBytes: number; readonly fileBytes: number } | undefined {
  if (meta.length < META_BYTES || meta.readUInt32LE(MAGIC_AT) !== MAGIC) return undefined;
  const pageBytes = meta.readUInt32LE(PAGE_SIZE_AT);
  const roots = ROOTS_AT.map((at) => uint48At(meta, at)).filter((page) => page !== NO_PAGE);
  const pages = Math.max(1, uint48At(meta, LAST_PAGE_AT) - UNWRITTEN_PAGES, ...roots) + 1;
  return { pageBytes, fileBytes: pages * pageBytes };
}

/** Page numbers have 48 bits in nodes and 64 elsewhere, but no file needs more than 48. */
function uint48At(bytes: Buffer, at: number): number {
  return bytes.readUInt32LE(at) + bytes.readUInt16LE(at + 4) * 0x1_0000_0000;
}
