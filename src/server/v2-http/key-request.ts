import type { ByteString } from '../../lib/index.ts';
import { parseBool } from '../../lib/text/index.ts';
import { type V2Request, V2Request_Kind, type V2Ttl } from '../../proto/generated/member.ts';
import type { V2Query, V2WatchSpec } from '../../store/v2/index.ts';
import type { Verb } from '../http/router.ts';
import { KeyRequestError, type KeyRequestErrorCode } from './errors.ts';
import type { Form } from './form.ts';

/** A request for `/v2/keys`. */
export type KeyRequest =
  | { readonly type: 'get'; readonly query: V2Query }
  | { readonly type: 'watch'; readonly spec: V2WatchSpec; readonly stream: boolean }
  | { readonly type: 'change'; readonly request: V2Request; readonly omitsNode: boolean };

/**
 * The latest time that Go can represent in nanoseconds: April 2262. In etcd, a key with a later expiry time never
 * expires.
 */
const MAX_EXPIRES_AT_MS = 9_223_372_036_854;

/**
 * Validates the fields in etcd's order, which decides which error is reported if there are several.
 * @throws {@link KeyRequestError}
 */
export function parseKeyRequest(verb: Verb, path: ByteString, form: Form, nowMs: number): KeyRequest {
  const prevIndex = integer(form, 'prevIndex', 203);
  const waitIndex = integer(form, 'waitIndex', 203);
  const recursive = flag(form, 'recursive');
  // Listings are always sorted.
  flag(form, 'sorted');
  const wait = flag(form, 'wait');
  const dir = flag(form, 'dir');
  const quorum = flag(form, 'quorum');
  const stream = flag(form, 'stream');
  if (wait && verb !== 'GET') throw new KeyRequestError(209, '"wait" can only be used with GET requests');
  const prevValue = form.get('prevValue');
  if (prevValue?.length === 0) throw new KeyRequestError(201, '"prevValue" cannot be empty');
  const noValueOnSuccess = flag(form, 'noValueOnSuccess');
  const ttl = (form.get('ttl')?.length ?? 0) > 0 ? expiry(integer(form, 'ttl', 202), nowMs) : undefined;
  const prevExist = form.has('prevExist') ? flag(form, 'prevExist', 'prevExist') : undefined;
  const refresh = flag(form, 'refresh', 'refresh');
  const value = form.get('value') ?? Buffer.alloc(0);
  if (refresh && value.length > 0) throw new KeyRequestError(211, 'A value was provided on a refresh');
  if (refresh && ttl === undefined) throw new KeyRequestError(212, 'No TTL value set');

  if (verb === 'GET' || verb === 'HEAD') {
    // In etcd, a quorum read doesn't wait.
    if (wait && !quorum) return { type: 'watch', spec: { path, recursive, startIndex: waitIndex }, stream };
    return { type: 'get', query: { path, recursive, quorum } };
  }
  const request: V2Request = {
    kind: KINDS[verb],
    path: Buffer.from(path, 'latin1'),
    value,
    dir,
    recursive,
    refresh,
    prevExist,
    prevValue,
    prevIndex,
    ttl: ttl === 'never' ? undefined : ttl,
  };
  return { type: 'change', request, omitsNode: noValueOnSuccess && verb !== 'DELETE' };
}

const KINDS = {
  PUT: V2Request_Kind.SET,
  POST: V2Request_Kind.CREATE_IN_ORDER,
  DELETE: V2Request_Kind.DELETE,
} as const;

function expiry(seconds: number, nowMs: number): V2Ttl | 'never' {
  const expiresAtMs = Math.round(nowMs) + seconds * 1_000;
  return expiresAtMs > MAX_EXPIRES_AT_MS ? 'never' : { seconds, expiresAtMs };
}

/** Parses a boolean field; false if it is missing. */
function flag(form: Form, name: string, quoted = `"${name}"`): boolean {
  const text = form.get(name);
  if (text === undefined) return false;
  const value = parseBool(text.toString('latin1', 0, 6));
  if (value === undefined) throw new KeyRequestError(209, `invalid value for ${quoted}`);
  return value;
}

const MAX_UINT64 = 2n ** 64n - 1n;

/** Parses an unsigned field; 0 if it is missing. Larger numbers than JavaScript can represent are clamped. */
function integer(form: Form, name: string, errorCode: KeyRequestErrorCode): number {
  const bytes = form.get(name);
  if (bytes === undefined) return 0;
  const text = bytes.toString('latin1', 0, 1_000);
  if (!/^[0-9]{1,999}$/.test(text) || BigInt(text) > MAX_UINT64)
    throw new KeyRequestError(errorCode, `invalid value for "${name}"`);
  return Math.min(Number(text), Number.MAX_SAFE_INTEGER);
}
