import { type ByteString, toByteString } from '../../lib/index.ts';
import { type V2Request, V2Request_Kind } from '../../proto/generated/member.ts';
import type { KeyAccess } from '../auth/index.ts';
import { subtreeEnd, subtreePrefix } from './paths.ts';

interface Node {
  readonly path: ByteString;
}

/** The access needed to read or watch a single node. */
export function nodeAccesses({ path }: Node): readonly KeyAccess[] {
  return [{ key: path, end: '', access: 'read' }];
}

/** The accesses needed to read or watch a node and everything below it. */
export function treeAccesses({ path }: Node): readonly KeyAccess[] {
  return [...nodeAccesses({ path }), { key: subtreePrefix(path), end: subtreeEnd(path), access: 'read' }];
}

/**
 * The accesses needed for a change. They include reads: the response contains the previous value, and a failed
 * comparison the current one.
 */
export function changeAccesses(request: V2Request): readonly KeyAccess[] {
  const path = toByteString(request.path);
  const node = { key: path, end: '' };
  const below = { key: subtreePrefix(path), end: subtreeEnd(path) };
  const ranges =
    request.kind === V2Request_Kind.CREATE_IN_ORDER
      ? [below]
      : mayAffectDirectory(request)
        ? [node, below]
        : [node];
  return ranges.flatMap((range) => [
    { ...range, access: 'write' as const },
    { ...range, access: 'read' as const },
  ]);
}

/** A TTL without a value may be for a directory; when it expires, everything below is deleted. */
function mayAffectDirectory({ dir, recursive, prevExist, value, ttl }: V2Request): boolean {
  return dir || recursive || (prevExist === true && value.length === 0 && ttl !== undefined);
}
