import type { ByteString, Sliced } from '../../lib/index.ts';
import { ttlNodePath } from '../lease/index.ts';
import { scanChunks } from '../mvcc/index.ts';
import { toRecord } from './events.ts';
import { deletedFile, directoryNode, type FoundNode, getDirectory, toNode } from './nodes.ts';
import { subtreeEnd, subtreePrefix } from './paths.ts';
import type { V2Action, V2Context, V2Event } from './types.ts';

/**
 * Deletes a node in one revision. `recursive` also deletes everything below a directory, including keys that the v2 API
 * doesn't show.
 */
export function* deleteNode(
  context: V2Context,
  found: FoundNode,
  action: V2Action,
  recursive = false,
): Sliced<V2Event> {
  const { txn, lessor } = context;
  const index = txn.revision + 1;
  const { path, isDirectory } = found;
  const previous = toNode(txn, found);
  if (isDirectory) deleteDirectory(context, path);
  deleteFile(context, path);
  if (isDirectory && recursive) {
    yield* deleteDirectoriesBelow(context, path);
    yield* txn.deleteRange(subtreePrefix(path), subtreeEnd(path), ({ lease }) => lessor.endTtl(txn, lease));
  }
  const { createdIndex } = previous;
  const node = isDirectory
    ? directoryNode(path, createdIndex, index)
    : deletedFile(path, createdIndex, index);
  const event = { action, node, previous, index };
  txn.setV2Record(toRecord(event));
  return event;
}

function deleteFile({ txn, lessor }: V2Context, path: ByteString): void {
  const deleted = txn.delete(path);
  if (deleted !== undefined) lessor.endTtl(txn, deleted.lease);
}

function deleteDirectory({ txn, lessor }: V2Context, path: ByteString): void {
  const rows = txn.table('directories');
  const row = getDirectory(rows, path);
  if (row === undefined) return;
  lessor.endTtl(txn, row.lease);
  rows.remove(path);
}

function* deleteDirectoriesBelow(context: V2Context, path: ByteString): Sliced<void> {
  const { txn } = context;
  const limit = txn.budget.rows;
  const range = { start: subtreePrefix(path), end: subtreeEnd(path), limit, keysOnly: true };
  for (const { rows, resumeAfter } of scanChunks(txn.table('directories'), range)) {
    for (const { key } of rows) deleteDirectory(context, key);
    if (txn.budget.consume(resumeAfter === undefined ? rows.length : limit)) yield;
  }
}

/** Applies the expiry of a node's TTL: deletes the node, a directory with its contents, unless the TTL was replaced. */
export function* expireNode(context: V2Context, lease: bigint): Sliced<void> {
  const { txn, lessor } = context;
  const path = ttlNodePath(txn.table('leases'), lease);
  // The node was changed or deleted after the leader had proposed its expiry.
  if (path === undefined) return;
  if (path === '') {
    // The state has passed through etcd (as a snapshot), which rewrote the lease without its path. The key is still
    // attached.
    yield* lessor.revoke(txn, lease);
    return;
  }
  const directory = getDirectory(txn.table('directories'), path);
  const kv = txn.get(path);
  if (directory?.lease === lease) {
    yield* deleteNode(context, { path, isDirectory: true, ...directory }, 'expire', true);
  } else if (kv?.lease === lease) {
    yield* deleteNode(context, { path, isDirectory: false, kv }, 'expire');
  } else {
    // The state has passed through etcd, which changed or deleted the key but kept the lease.
    yield* lessor.revoke(txn, lease);
  }
}
