import { ConfetdError } from '../../../lib/index.js';
import {
  BIG_DATA,
  BRANCH,
  FLAGS,
  FREE_TREE_AT,
  HEADER_BYTES,
  isPageSize,
  LAST_PAGE_AT,
  LEAF,
  LOWER,
  MAGIC,
  MAGIC_AT,
  MAIN_TREE_AT,
  META,
  META_BYTES,
  META_PAGES,
  META_TXN_AT,
  NO_PAGE,
  NODE_FLAGS,
  NODE_HEADER_BYTES,
  NODE_KEY_BYTES,
  OVERFLOW,
  OVERFLOW_REFERENCE_BYTES,
  PAGE_SIZE_AT,
  SUB_TREE,
  TREE_FLAGS,
  TREE_ROOT,
  UPPER,
  uint48At,
  uint64At,
  VERSION_AT,
} from './lmdb-format.js';

const ROOTS_AT = [FREE_TREE_AT + TREE_ROOT, MAIN_TREE_AT + TREE_ROOT];
/** An upper bound for the pages that a transaction leaves unwritten at the end of the file. */
const UNWRITTEN_PAGES = 1_024;
/** Far beyond any real database: a terabyte in pages of 4 KiB, and 8,000 transactions a second for a thousand years. */
const MAX_PAGES = 2 ** 28;
const MAX_TRANSACTIONS = 2 ** 48;
/**
 * The flags of the tree of free pages also hold options of the database. Of those that change how it is read, only the
 * one for integer keys is set.
 */
const FORMAT_FLAGS = 0x20ff;
const INTEGER_KEYS = 0x08;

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
    if (meta.readUInt32LE(MAGIC_AT) !== MAGIC || !isPageSize(pageBytes)) {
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
      const keyBytes = page.readUInt16LE(node + NODE_KEY_BYTES);
      let end = node + NODE_HEADER_BYTES + keyBytes;
      if (flags === BRANCH) {
        const child = uint48At(page, node);
        if (child < META_PAGES || child > this.#lastPage) return false;
      } else {
        const kind = page.readUInt16LE(node + NODE_FLAGS);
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
  if (!isPageSize(pageBytes)) return undefined;
  const roots = ROOTS_AT.map((at) => uint48At(meta, at)).filter((page) => page !== NO_PAGE);
  const pages = Math.max(1, uint48At(meta, LAST_PAGE_AT) - UNWRITTEN_PAGES, ...roots) + 1;
  return { pageBytes, fileBytes: pages * pageBytes };
}

/**
 * Whether LMDB can open a file that begins with these two pages. lmdb keeps a third version of the meta page, that of
 * the last synced transaction, in the middle of the first page.
 */
export function areMetaPagesValid(pages: Buffer): boolean {
  const pageBytes = pages.readUInt32LE(PAGE_SIZE_AT);
  const [synced, second] = [pages.subarray(pageBytes / 2), pages.subarray(pageBytes)];
  const isValid = (meta: Buffer) =>
    meta.readUInt32LE(PAGE_SIZE_AT) === pageBytes &&
    (meta.readUInt16LE(FREE_TREE_AT + TREE_FLAGS) & FORMAT_FLAGS) === INTEGER_KEYS &&
    meta.readUInt16LE(MAIN_TREE_AT + TREE_FLAGS) === 0 &&
    uint64At(meta, LAST_PAGE_AT) < MAX_PAGES &&
    uint64At(meta, META_TXN_AT) < MAX_TRANSACTIONS;
  return (
    pages.readUInt16LE(FLAGS) === META &&
    pages.readUInt32LE(VERSION_AT) === second.readUInt32LE(VERSION_AT) &&
    isValid(pages) &&
    isValid(second) &&
    (uint64At(synced, META_TXN_AT) === 0 || isValid(synced))
  );
}
