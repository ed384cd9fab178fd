import { Request, type RequestId } from '../../../proto/generated/member.ts';
import { BinaryReader } from '../../../proto/index.ts';
import type { Principal } from '../../auth/index.ts';

export type RequestKind = NonNullable<Request['kind']>;

/** Encodes a request as the data of an entry. */
export function encodeRequest(
  id: RequestId,
  kind: RequestKind,
  principal: Principal,
  timeMs: number,
): Buffer {
  const { user, certificate, account, authRevision, isInternal, message } = principal;
  // No spread here: a principal may also have a `timeMs`, and V8 would copy it and then change the object's shape.
  return Request.encode({
    id,
    kind,
    origin: { timeMs, user, certificate, account, authRevision, byMember: isInternal, message },
  }).finish();
}

/** The size of an entry's data without its ID and origin. */
export function requestBytes(kind: RequestKind): number {
  return Request.encode({ id: undefined, kind, origin: undefined }).finish().length;
}

/**
 * Decodes the data of an entry. Keys and values are views of `data`, which must not change afterwards. Throws if `data`
 * isn't a Request.
 */
export function decodeRequest(data: Buffer): Request {
  return Request.decode(new BinaryReader(data, true));
}
