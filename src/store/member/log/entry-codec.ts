import { Request, type RequestId } from '../../../proto/generated/member.js';
import { BinaryReader } from '../../../proto/index.js';
import type { Author } from '../../auth/index.js';

export type RequestKind = NonNullable<Request['kind']>;

/** Encodes a request as the data of an entry. */
export function encodeRequest(id: RequestId, kind: RequestKind, author: Author, timeMs: number): Buffer {
  const { user, certificate, authRevision, byMember } = author;
  // Not with a spread: an author may have a time, too. V8 would first copy it, and then change the object's layout.
  return Request.encode({ id, kind, origin: { timeMs, user, certificate, authRevision, byMember } }).finish();
}

/** Keys and values are views of `data`, which must not change. Throws if `data` isn't a Request. */
export function decodeRequest(data: Buffer): Request {
  return Request.decode(new BinaryReader(data, true));
}
