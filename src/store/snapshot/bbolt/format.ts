/*
 * The file format of bbolt, version 2. All numbers are little-endian. A file is a sequence of pages.
 *
 * Page header: page number (8 bytes), flags (2), number of elements (2), number of overflow pages that follow (4).
 * Pages 0 and 1 are meta pages; the valid one with the higher transaction ID is current.
 *
 * Branch element: offset of the key from the element (4), length of the key (4), child page (8). Leaf element: flags (4),
 * offset (4), length of the key (4) and of the value (4); the value follows the key.
 *
 * The leaf elements of the root tree are buckets. Their value is the root page of the bucket's tree (8) and a sequence
 * number (8); root page 0 means that the bucket is small and its only page follows in the value.
 */
export const PAGE_HEADER_BYTES = 16;
export const ELEMENT_BYTES = 16;
export const BUCKET_BYTES = 16;

export const BRANCH_PAGE = 0x01;
export const LEAF_PAGE = 0x02;
export const META_PAGE = 0x04;
export const FREELIST_PAGE = 0x10;

export const BUCKET_ELEMENT = 0x01;

const MAGIC = 0xed0cdaed;
const VERSION = 2;
/**
 * Number of bytes that the checksum of a meta page covers, and its position, relative to the end of the page header.
 */
const CHECKED_BYTES = 56;
export const META_BYTES = CHECKED_BYTES + 8;

export interface PageHeader {
  readonly page: number;
  readonly flags: number;
  readonly count: number;
  /** Number of pages that follow this one and belong to it. */
  readonly overflow: number;
}

export function writePageHeader(target: Buffer, { page, flags, count, overflow }: PageHeader): void {
  writeUint64(target, page, 0);
  target.writeUInt16LE(flags, 8);
  target.writeUInt16LE(count, 10);
  target.writeUInt32LE(overflow, 12);
}

export function readPageHeader(bytes: Buffer): PageHeader {
  return {
    page: readUint64(bytes, 0),
    flags: bytes.readUInt16LE(8),
    count: bytes.readUInt16LE(10),
    overflow: bytes.readUInt32LE(12),
  };
}

export interface Meta {
  readonly pageBytes: number;
  /** Root page of the tree of buckets. */
  readonly root: number;
  readonly freelist: number;
  /** Number of pages in the file. */
  readonly pages: number;
  readonly transaction: number;
}

export function writeMeta(target: Buffer, meta: Meta): void {
  target.writeUInt32LE(MAGIC, 0);
  target.writeUInt32LE(VERSION, 4);
  target.writeUInt32LE(meta.pageBytes, 8);
  target.writeUInt32LE(0, 12);
  writeUint64(target, meta.root, 16);
  writeUint64(target, 0, 24);
  writeUint64(target, meta.freelist, 32);
  writeUint64(target, meta.pages, 40);
  writeUint64(target, meta.transaction, 48);
  target.writeBigUInt64LE(checksum(target.subarray(0, CHECKED_BYTES)), CHECKED_BYTES);
}

/** Returns undefined if the bytes aren't a valid meta page. */
export function readMeta(bytes: Buffer): Meta | undefined {
  const isMeta =
    bytes.length >= META_BYTES &&
    bytes.readUInt32LE(0) === MAGIC &&
    bytes.readUInt32LE(4) === VERSION &&
    bytes.readBigUInt64LE(CHECKED_BYTES) === checksum(bytes.subarray(0, CHECKED_BYTES));
  if (!isMeta) return undefined;
  return {
    pageBytes: bytes.readUInt32LE(8),
    root: readUint64(bytes, 16),
    freelist: readUint64(bytes, 32),
    pages: readUint64(bytes, 40),
    transaction: readUint64(bytes, 48),
  };
}

/** Exact up to 2^53. A larger number, which only a damaged file contains, is still larger than any valid one. */
export function readUint64(bytes: Buffer, at: number): number {
  return bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 0x1_0000_0000;
}

export function writeUint64(target: Buffer, value: number, at: number): void {
  target.writeUInt32LE(value % 0x1_0000_0000, at);
  target.writeUInt32LE(Math.floor(value / 0x1_0000_0000), at + 4);
}

/** FNV-1a, 64 bits. */
function checksum(bytes: Buffer): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}
