import type { ByteString } from '../../../lib/index.js';
import type { DiskFile } from '../../../lib/io/index.js';
import {
  BIG_DATA,
  BRANCH,
  FLAGS,
  HEADER_BYTES,
  LAST_PAGE_AT,
  LEAF,
  LOWER,
  META_PAGES,
  META_TXN_AT,
  NODE_FLAGS,
  NODE_HEADER_BYTES,
  NODE_KEY_BYTES,
  OVERFLOW,
  OVERFLOW_REFERENCE_BYTES,
  PAGE_SIZE_AT,
  PAGE_TXN,
  TREE_DEPTH,
  TREE_ROOT,
  UPPER,
  uint48At,
  uint64At,
} from './lmdb-format.js';

/** Adjacent pages are read together, up to this many. Checking them takes about a millisecond. */
const RUN_PAGES = 32;
/** LMDB's own limit. */
const MAX_DEPTH = 32;

/** What a walk expects of a tree, and what it does with its rows. */
export interface TreeVisitor {
  /** Converts a key to a string that sorts as LMDB sorts the keys of this tree. */
  readonly keyOf: (page: Buffer, start: number, end: number) => ByteString;
  /** The flags of a node whose value is in its leaf. */
  readonly nodeFlags: number;
  /** Receives a row whose value is `bytes[start, end)`, and returns whether it is valid. */
  visit(key: ByteString, bytes: Buffer, start: number, end: number): boolean;
  /** Pages with only smaller keys are skipped. */
  readonly from?: ByteString;
  /** The walk ends early when this returns true. */
  shouldPause?(): boolean;
}

/** A page, and the keys that its parent leads to it: from `low`, up to and excluding `high`. */
interface Child {
  readonly number: number;
  readonly low: ByteString;
  readonly high: ByteString | undefined;
}

/**
 * Walks the trees of one transaction, and throws at the first page that isn't as LMDB writes it. It reads the file
 * instead of mapping it, so no content can crash the process.
 */
export class TreeWalker {
  readonly #file: Pick<DiskFile, 'read'>;
  readonly #pageBytes: number;
  readonly #lastPage: number;
  readonly #txn: number;
  /** The pages that are known to be free or in use. Each page has only one purpose. */
  readonly #claimed: Uint8Array;
  #pagesRead = 0;

  constructor(file: Pick<DiskFile, 'read'>, meta: Buffer) {
    this.#file = file;
    this.#pageBytes = meta.readUInt32LE(PAGE_SIZE_AT);
    this.#lastPage = uint64At(meta, LAST_PAGE_AT);
    this.#txn = uint64At(meta, META_TXN_AT);
    this.#claimed = new Uint8Array(this.#lastPage + 1);
  }

  get pagesRead(): number {
    return this.#pagesRead;
  }

  /** Records that pages have a purpose. */
  claim(first: number, count: number): void {
    if (first < META_PAGES || first + count > this.#lastPage + 1)
      throw new Error(`there is a reference to page ${first}, which does not exist`);
    for (let number = first; number < first + count; number++) {
      if (this.#claimed[number] === 1) throw new Error(`page ${number} is used twice`);
      this.#claimed[number] = 1;
    }
  }

  /** Visits the rows of the tree with this description. If it is paused, it returns the key to continue from. */
  async walk(tree: Buffer, visitor: TreeVisitor): Promise<ByteString | undefined> {
    const depth = tree.readUInt16LE(TREE_DEPTH);
    if (depth === 0 && tree.readBigInt64LE(TREE_ROOT) === -1n) return undefined;
    if (depth === 0 || depth > MAX_DEPTH) throw new Error('the description of a tree is malformed');
    return await this.#walk(
      [{ number: uint64At(tree, TREE_ROOT), low: '', high: undefined }],
      depth,
      visitor,
    );
  }

  async #walk(children: Child[], depth: number, visitor: TreeVisitor): Promise<ByteString | undefined> {
    const { from = '' } = visitor;
    for (const run of adjacentRuns(children.filter(({ high }) => high === undefined || high > from))) {
      const pages = await this.#read(run[0].number, run.length);
      for (const [at, child] of run.entries()) {
        const page = pages.subarray(at * this.#pageBytes, (at + 1) * this.#pageBytes);
        if (child.low > from && visitor.shouldPause?.() === true) return child.low;
        this.#checkHeader(page, child.number, depth === 1 ? LEAF : BRANCH);
        if (depth === 1) {
          await this.#visitLeaf(page, child, visitor);
        } else {
          const pausedAt = await this.#walk(childrenOf(page, child, visitor), depth - 1, visitor);
          if (pausedAt !== undefined) return pausedAt;
        }
      }
    }
    return undefined;
  }

  async #visitLeaf(page: Buffer, { number, low, high }: Child, visitor: TreeVisitor): Promise<void> {
    let previous: ByteString | undefined;
    for (const node of nodesOf(page, number, LEAF)) {
      const start = keyEnd(page, node);
      const key = visitor.keyOf(page, node + NODE_HEADER_BYTES, start);
      const isInOrder =
        (previous === undefined ? key >= low : key > previous) && (high === undefined || key < high);
      previous = key;
      const length = page.readUInt32LE(node);
      const flags = page.readUInt16LE(node + NODE_FLAGS);
      const isValid =
        flags === BIG_DATA
          ? visitor.visit(
              key,
              await this.#readOverflow(page, start, length),
              HEADER_BYTES,
              HEADER_BYTES + length,
            )
          : flags === visitor.nodeFlags && visitor.visit(key, page, start, start + length);
      if (!isValid) throw new Error(`a row in page ${number} is not as it was written`);
      if (!isInOrder) throw new Error(`the keys in page ${number} are out of order`);
    }
  }

  async #readOverflow(leaf: Buffer, reference: number, length: number): Promise<Buffer> {
    const number = uint64At(leaf, reference);
    const count = uint64At(leaf, reference + 16);
    if (count * this.#pageBytes < HEADER_BYTES + length || uint64At(leaf, reference + 8) > this.#txn)
      throw malformedPage(uint64At(leaf, 0));
    const pages = await this.#read(number, count);
    this.#checkHeader(pages, number, OVERFLOW);
    if (pages.readUInt32LE(LOWER) !== count) throw malformedPage(number);
    return pages;
  }

  async #read(first: number, count: number): Promise<Buffer> {
    this.claim(first, count);
    this.#pagesRead += count;
    const pages = await this.#file.read(first * this.#pageBytes, count * this.#pageBytes);
    if (pages.length < count * this.#pageBytes) throw new Error(`page ${first + count - 1} is missing`);
    return pages;
  }

  /** LMDB would change a page of a later transaction in place, although it is mapped read-only. */
  #checkHeader(page: Buffer, number: number, flags: number): void {
    if (
      uint64At(page, 0) !== number ||
      uint64At(page, PAGE_TXN) > this.#txn ||
      page.readUInt16LE(FLAGS) !== flags
    )
      throw malformedPage(number);
  }
}

function adjacentRuns(children: readonly Child[]): [Child, ...Child[]][] {
  const runs: [Child, ...Child[]][] = [];
  for (const child of children) {
    const run = runs.at(-1);
    if (run !== undefined && run.length < RUN_PAGES && child.number === run[0].number + run.length)
      run.push(child);
    else runs.push([child]);
  }
  return runs;
}

/** The key of a branch's first node isn't used. */
function childrenOf(page: Buffer, parent: Child, { keyOf }: TreeVisitor): Child[] {
  const nodes = nodesOf(page, parent.number, BRANCH);
  const lows = nodes.map((node, at) =>
    at === 0 ? parent.low : keyOf(page, node + NODE_HEADER_BYTES, keyEnd(page, node)),
  );
  return nodes.map((node, at) => ({
    number: uint48At(page, node),
    low: lows[at] as ByteString,
    high: lows[at + 1] ?? parent.high,
  }));
}

/** The offsets of a page's nodes. LMDB leaves no gaps between them, so a node that has lost its pointer is noticed. */
function nodesOf(page: Buffer, number: number, kind: typeof BRANCH | typeof LEAF): number[] {
  const pointersEnd = HEADER_BYTES + page.readUInt16LE(LOWER);
  const nodesStart = HEADER_BYTES + page.readUInt16LE(UPPER);
  if (
    pointersEnd === HEADER_BYTES ||
    pointersEnd % 2 !== 0 ||
    pointersEnd > nodesStart ||
    nodesStart > page.length
  )
    throw malformedPage(number);
  const nodes: number[] = [];
  let unused = page.length - nodesStart;
  for (let pointer = HEADER_BYTES; pointer < pointersEnd; pointer += 2) {
    const node = HEADER_BYTES + page.readUInt16LE(pointer);
    if (node < nodesStart || node + NODE_HEADER_BYTES > page.length) throw malformedPage(number);
    const end = keyEnd(page, node) + (kind === LEAF ? bytesInLeaf(page, node) : 0);
    if (end > page.length) throw malformedPage(number);
    // Nodes begin at even offsets.
    unused -= end - node + (end % 2);
    nodes.push(node);
  }
  if (unused !== 0) throw malformedPage(number);
  return nodes;
}

function keyEnd(page: Buffer, node: number): number {
  return node + NODE_HEADER_BYTES + page.readUInt16LE(node + NODE_KEY_BYTES);
}

function bytesInLeaf(page: Buffer, node: number): number {
  return page.readUInt16LE(node + NODE_FLAGS) === BIG_DATA
    ? OVERFLOW_REFERENCE_BYTES
    : page.readUInt32LE(node);
}

function malformedPage(number: number): Error {
  return new Error(`page ${number} is malformed`);
}
