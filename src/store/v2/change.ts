import {
  type ByteString,
  byteStringToUtf8,
  type Sliced,
  toByteString,
  unreachable,
} from '../../lib/index.ts';
import { type V2Request, V2Request_Kind } from '../../proto/generated/member.ts';
import { checkKey, type ReadView } from '../mvcc/index.ts';
import { deleteNode } from './delete.ts';
import { V2Error } from './errors.ts';
import { toRecord } from './events.ts';
import {
  directoryNode,
  type FoundFile,
  type FoundNode,
  findNode,
  getDirectory,
  isEmpty,
  nodeLease,
  pathError,
  putDirectory,
  requireNode,
  toNode,
  withExpiry,
} from './nodes.ts';
import { ancestorPaths, ROOT, subtreePrefix } from './paths.ts';
import type { V2Action, V2Context, V2Event, V2Node } from './types.ts';

/** Length of the name of an in-order key: a revision with leading zeros. */
const ORDER_DIGITS = 20;

/**
 * Applies a change. As in etcd 3.4, including which error comes first. Creates exactly one revision, or throws a {@link
 * V2Error} and changes nothing.
 */
export function* applyChange(context: V2Context, request: V2Request): Sliced<V2Event> {
  const { txn } = context;
  const path = changedPath(txn, request);
  const action = requestedAction(request);
  if (path === ROOT && action !== 'compareAndDelete') throw pathError(txn, 107, ROOT);
  switch (action) {
    case 'delete':
      return yield* remove(context, request, path);
    case 'compareAndDelete':
      return yield* deleteNode(context, yield* requireMatch(txn, request, path), action);
    case 'create': {
      const parents = yield* missingParents(txn, path);
      if ((yield* findNode(txn, path)) !== undefined) throw pathError(txn, 105, path);
      return write(context, request, { action, path, parents });
    }
    case 'compareAndSwap': {
      const previous = yield* requireMatch(txn, request, path);
      const parents = yield* missingParents(txn, path);
      return write(context, request, { action, path, parents, previous });
    }
    // Changes the value and TTL of a file, or the TTL of a directory.
    case 'update': {
      const previous = yield* requireNode(txn, path);
      if (previous.isDirectory && request.value.length > 0) throw pathError(txn, 102, path);
      const parents = yield* missingParents(txn, path);
      return write(context, request, { action, path, parents, previous });
    }
    // Creates a node, replacing a file if there is one.
    case 'set': {
      const previous = request.refresh ? yield* requireNode(txn, path) : yield* findNode(txn, path);
      const parents = yield* missingParents(txn, path);
      if (previous?.isDirectory === true) throw pathError(txn, 102, path);
      return write(context, request, { action, path, parents, previous });
    }
    default:
      return unreachable(action);
  }
}

/** An in-order key is named after the revision that creates it. */
function changedPath(txn: ReadView, request: V2Request): ByteString {
  const path = toByteString(request.path);
  if (request.kind !== V2Request_Kind.CREATE_IN_ORDER) return path;
  return subtreePrefix(path) + String(txn.revision + 1).padStart(ORDER_DIGITS, '0');
}

function* remove(context: V2Context, request: V2Request, path: ByteString): Sliced<V2Event> {
  const { txn } = context;
  const node = yield* requireNode(txn, path);
  if (node.isDirectory && !request.recursive) {
    if (!request.dir) throw pathError(txn, 102, path);
    if (!(yield* isEmpty(txn, path))) throw pathError(txn, 108, path);
  }
  return yield* deleteNode(context, node, 'delete', request.recursive);
}

/** The file at a path if it has the value and index that the request expects. */
function* requireMatch(txn: ReadView, request: V2Request, path: ByteString): Sliced<FoundFile> {
  const node = yield* requireNode(txn, path);
  if (node.isDirectory) throw pathError(txn, 102, path);
  const { value, modRevision } = node.kv;
  const { prevValue, prevIndex } = request;
  const causes: string[] = [];
  if (prevValue !== undefined && prevValue.length > 0 && !value.equals(prevValue)) {
    causes.push(`[${decodeUtf8(prevValue)} != ${decodeUtf8(value)}]`);
  }
  if (prevIndex > 0 && prevIndex !== modRevision) causes.push(`[${prevIndex} != ${modRevision}]`);
  if (causes.length > 0) throw new V2Error(101, causes.join(' '), txn.revision);
  return node;
}

function decodeUtf8(value: Buffer): string {
  return byteStringToUtf8(toByteString(value));
}

interface Parent {
  readonly path: ByteString;
  /** The revision that created it. */
  readonly created: number;
}

/**
 * The directories above a path that have no row yet, from the top. Everything above a directory with a row has one too.
 */
function* missingParents(txn: ReadView, path: ByteString): Sliced<Parent[]> {
  const rows = txn.table('directories');
  const parents = ancestorPaths(path);
  const lastStored = parents.findLastIndex((parent) => getDirectory(rows, parent) !== undefined);
  const missing: Parent[] = [];
  for (const parent of parents.slice(lastStored + 1)) {
    const node = yield* findNode(txn, parent);
    if (node?.isDirectory === false) throw pathError(txn, 104, parent);
    missing.push({ path: parent, created: node?.created ?? txn.revision + 1 });
  }
  return missing;
}

interface NodeWrite {
  readonly action: V2Action;
  readonly path: ByteString;
  /** The directories to create first. */
  readonly parents: readonly Parent[];
  readonly previous?: FoundNode | undefined;
}

/** Writes a node. All checks have passed, except that of the path's length. */
function write(
  context: V2Context,
  request: V2Request,
  { action, path, parents, previous }: NodeWrite,
): V2Event {
  const { txn, lessor } = context;
  checkKey(path);
  const index = txn.revision + 1;
  const before = previous && toNode(txn, previous);
  const directories = txn.table('directories');
  for (const parent of parents)
    putDirectory(directories, parent.path, { created: parent.created, lease: 0n });
  if (previous !== undefined) lessor.endTtl(txn, nodeLease(previous));
  const lease = request.ttl === undefined ? 0n : lessor.grantTtl(txn, index, path, request.ttl);

  // `dir` selects the kind of a new node. An update or a swap keeps the kind of the existing node.
  const replaces = action === 'set' || action === 'create';
  const isDirectory = replaces ? request.dir : previous?.isDirectory === true;
  let node: V2Node;
  if (isDirectory) {
    if (previous?.isDirectory === false) txn.delete(path);
    const created = previous?.isDirectory === true ? previous.created : index;
    putDirectory(directories, path, { created, lease });
    node = directoryNode(path, created, index);
  } else {
    const file = previous?.isDirectory === false ? previous.kv : undefined;
    const value = request.refresh && file !== undefined ? file.value : request.value;
    // A replaced file gets a new createRevision, which clients see as its createdIndex.
    if (replaces) txn.delete(path);
    txn.put(path, value, lease);
    const createdIndex = replaces || file === undefined ? index : file.createRevision;
    node = { path, isDirectory, value, createdIndex, modifiedIndex: index };
  }
  const event: V2Event = {
    action,
    node: withExpiry(node, request.ttl?.expiresAtMs),
    ...(before === undefined ? {} : { previous: before }),
    index,
  };
  txn.setV2Record(toRecord(event, request.refresh));
  return event;
}

/** The action that a request asks for. As in etcd 3.4, including which conditions are ignored. */
export function requestedAction(request: V2Request): Exclude<V2Action, 'get' | 'expire'> {
  const { kind, prevExist, prevIndex, prevValue } = request;
  const compares = prevIndex > 0 || (prevValue?.length ?? 0) > 0;
  switch (kind) {
    case V2Request_Kind.DELETE:
      return compares ? 'compareAndDelete' : 'delete';
    case V2Request_Kind.CREATE_IN_ORDER:
      return 'create';
    case V2Request_Kind.SET:
      if (prevExist === false) return 'create';
      if (compares) return 'compareAndSwap';
      return prevExist === true ? 'update' : 'set';
    default:
      // Written by a newer member.
      return unreachable(kind);
  }
}
