import { type ByteString, byteStringToUtf8, type Sliced } from '../../lib/index.ts';
import { StoredDirectory } from '../../proto/generated/store.ts';
import { nodeExpiry } from '../lease/index.ts';
import {
  type KeyValue,
  keyFits,
  type ReadView,
  type RowAccess,
  type RowReads,
  rangeQuery,
  scanChunks,
} from '../mvcc/index.ts';
import { V2Error, type V2ErrorCode } from './errors.ts';
import { ancestorPaths, ROOT, skipUnclean, subtreeEnd, subtreePrefix } from './paths.ts';
import type { V2Node } from './types.ts';

/** What exists at a path. */
export type FoundNode = FoundFile | FoundDirectory;

export interface FoundFile {
  readonly path: ByteString;
  readonly isDirectory: false;
  readonly kv: KeyValue;
}

export interface FoundDirectory {
  readonly path: ByteString;
  readonly isDirectory: true;
  /** The revision that created it; for a directory that only v3 has written to, that of its first key. */
  readonly created: number;
  readonly lease: bigint;
}

/**
 * The node at a path. A key is a file unless there are also keys below it: the v3 API allows that, and the path is then
 * a directory.
 */
export function* findNode(view: ReadView, path: ByteString): Sliced<FoundNode | undefined> {
  if (path === ROOT) return { path, isDirectory: true, created: 0, lease: 0n };
  if (!keyFits(path)) return undefined;
  const row = getDirectory(view.table('directories'), path);
  // Directories have no history: one that is newer than the view didn't exist yet.
  if (row !== undefined && row.created <= view.revision) return { path, isDirectory: true, ...row };
  const first = yield* firstBelow(view, path);
  if (first !== undefined) return { path, isDirectory: true, created: first.createRevision, lease: 0n };
  const kv = view.get(path);
  return kv === undefined ? undefined : { path, isDirectory: false, kv };
}

/** Like {@link findNode}, but throws etcd's error for a path without a node. */
export function* requireNode(view: ReadView, path: ByteString): Sliced<FoundNode> {
  const node = yield* findNode(view, path);
  if (node !== undefined) return node;
  for (const parent of ancestorPaths(path)) {
    const above = yield* findNode(view, parent);
    if (above === undefined) throw pathError(view, 100, parent);
    if (!above.isDirectory) throw pathError(view, 104, parent);
  }
  throw pathError(view, 100, path);
}

/** An error about a path. */
export function pathError(view: Pick<ReadView, 'revision'>, code: V2ErrorCode, path: ByteString): V2Error {
  return new V2Error(code, byteStringToUtf8(path), view.revision);
}

/** The first key below a directory that is the path of a node. */
function* firstBelow(view: ReadView, directory: ByteString): Sliced<KeyValue | undefined> {
  const end = subtreeEnd(directory);
  for (let start = subtreePrefix(directory); ;) {
    const query = rangeQuery({ key: start, end }, { limit: 1, keysOnly: true, skipCount: true });
    const [kv] = (yield* view.range(query)).kvs;
    if (kv === undefined) return undefined;
    const next = skipUnclean(kv.key);
    if (next === undefined) return kv;
    start = next;
  }
}

/** Whether a directory contains anything, hidden nodes included. */
export function* isEmpty(view: ReadView, directory: ByteString): Sliced<boolean> {
  const range = {
    start: subtreePrefix(directory),
    end: subtreeEnd(directory),
    limit: view.budget.rows,
    keysOnly: true,
  };
  for (const { rows, resumeAfter } of scanChunks(view.table('directories'), range)) {
    if (rows.length > 0) return false;
    if (resumeAfter !== undefined && view.budget.consume(view.budget.rows)) yield;
  }
  return (yield* firstBelow(view, directory)) === undefined;
}

/** A node as clients see it, without what it contains. */
export function toNode(view: Pick<ReadView, 'table'>, found: FoundNode): V2Node {
  const node = found.isDirectory ? directoryNode(found.path, found.created) : fileNode(found.kv);
  const lease = nodeLease(found);
  return lease === 0n ? node : withExpiry(node, nodeExpiry(view.table('leases'), lease));
}

export function nodeLease(found: FoundNode): bigint {
  return found.isDirectory ? found.lease : found.kv.lease;
}

export function fileNode({ key, value, createRevision, modRevision }: KeyValue): V2Node {
  return {
    path: key,
    isDirectory: false,
    value,
    createdIndex: createRevision,
    modifiedIndex: modRevision,
  };
}

/** A file after its deletion. */
export function deletedFile(path: ByteString, created: number, deleted: number): V2Node {
  return { path, isDirectory: false, createdIndex: created, modifiedIndex: deleted };
}

/** As in etcd, an existing directory's modifiedIndex is its createdIndex, whatever happens to it. */
export function directoryNode(path: ByteString, created: number, modified = created): V2Node {
  return { path, isDirectory: true, createdIndex: created, modifiedIndex: modified };
}

/** Adds the expiry time to a node; `expiresAtMs` is undefined or 0 if it has no TTL. */
export function withExpiry(node: V2Node, expiresAtMs: number | undefined): V2Node {
  return expiresAtMs === undefined || expiresAtMs === 0 ? node : { ...node, expiresAtMs };
}

export function getDirectory(rows: Pick<RowReads, 'get'>, path: ByteString): StoredDirectory | undefined {
  const row = rows.get(path);
  return row === undefined ? undefined : StoredDirectory.decode(row);
}

export function putDirectory(
  rows: Pick<RowAccess, 'put'>,
  path: ByteString,
  directory: StoredDirectory,
): void {
  rows.put(path, StoredDirectory.encode(directory).finish());
}
