/*
 * The part of LMDB's file format (library version 1.0, 64-bit) that confetd checks. All numbers are little-endian.
 *
 * Page header, 24 bytes: page number (8), transaction number (8), padding (2), flags (2), the end of the node pointers
 * and the start of the nodes (2 each; like the pointers, relative to the end of the header). In an overflow page the
 * last four bytes are the number of pages it spans.
 *
 * Node, 8 bytes before its key and value: the length of the value (4) and flags (2), or in a branch the number of a
 * child page (6); then the length of the key (2).
 *
 * Description of a tree, 48 bytes: padding (4), flags (2), depth (2), four counts (8 each), number of the root page (8).
 *
 * Meta page, after the header: magic (4), version (4), address (8), map size (8), the descriptions of the tree of free
 * pages (its padding is the page size) and of the tree of tables, number of the last page (8), transaction number (8).
 * Transactions write the first two pages alternately. In a copy the second one is current.
 */
export const HEADER_BYTES = 24;
export const PAGE_TXN = 8;
export const FLAGS = 18;
export const LOWER = 20;
export const UPPER = 22;

export const BRANCH = 0x01;
export const LEAF = 0x02;
export const OVERFLOW = 0x04;
export const META = 0x08;

export const NODE_HEADER_BYTES = 8;
export const NODE_FLAGS = 4;
export const NODE_KEY_BYTES = 6;
/**
 * Flags of a node in a leaf: its value is stored in overflow pages, or it describes a table. No other kinds are used.
 */
export const BIG_DATA = 0x01;
export const SUB_TREE = 0x02;
/** What a leaf holds instead of a value with overflow pages: their first page, a transaction and their count (8 each). */
export const OVERFLOW_REFERENCE_BYTES = 24;

export const TREE_BYTES = 48;
export const TREE_FLAGS = 4;
export const TREE_DEPTH = 6;
export const TREE_ROOT = 40;
/** The root of an empty tree, as {@link uint48At} reads it. */
export const NO_PAGE = 2 ** 48 - 1;

export const META_PAGES = 2;
export const MAGIC = 0xbeefc0de;
export const MAGIC_AT = HEADER_BYTES;
export const VERSION_AT = HEADER_BYTES + 4;
export const FREE_TREE_AT = HEADER_BYTES + 24;
export const PAGE_SIZE_AT = FREE_TREE_AT;
export const MAIN_TREE_AT = FREE_TREE_AT + TREE_BYTES;
export const LAST_PAGE_AT = MAIN_TREE_AT + TREE_BYTES;
export const META_TXN_AT = LAST_PAGE_AT + 8;
export const META_BYTES = META_TXN_AT + 8;

/** Page numbers have 48 bits in nodes and 64 elsewhere, but no file needs more than 48. */
export function uint48At(bytes: Buffer, at: number): number {
  return bytes.readUInt32LE(at) + bytes.readUInt16LE(at + 4) * 0x1_0000_0000;
}

/** Inexact above 2^53, which only damage produces. */
export function uint64At(bytes: Buffer, at: number): number {
  return bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 0x1_0000_0000;
}

export function isPageSize(bytes: number): boolean {
  return (bytes & (bytes - 1)) === 0 && bytes >= 512 && bytes <= 65_536;
}
