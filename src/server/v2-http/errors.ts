import { ConfetdError, ETCD_V2_UNAUTHORIZED, isEtcdError } from '../../lib/index.ts';
import { goJson } from '../../lib/text/index.ts';
import { V2Error } from '../../store/v2/index.ts';
import { jsonLine, type Reply } from '../http/response.ts';

/** etcd's codes and messages for requests that can be rejected without reading any keys. */
const MESSAGES = {
  201: 'PrevValue is Required in POST form',
  202: 'The given TTL in POST form is not a number',
  203: 'The given index in POST form is not a number',
  209: 'Invalid field',
  210: 'Invalid POST form',
  211: 'Value provided on refresh',
  212: 'A TTL must be provided on refresh',
} as const;

export type KeyRequestErrorCode = keyof typeof MESSAGES;

/** A malformed request for `/v2/keys`. */
export class KeyRequestError extends ConfetdError {
  readonly errorCode: KeyRequestErrorCode;
  /** The `cause` field of the response, with etcd's text. */
  readonly reason: string;

  constructor(errorCode: KeyRequestErrorCode, reason: string) {
    super('invalid_argument', `${MESSAGES[errorCode]} (${reason})`);
    this.errorCode = errorCode;
    this.reason = reason;
  }
}

/** Whether the request failed because of missing, wrong or insufficient credentials. */
export function isUnauthorized(error: ConfetdError): boolean {
  if (error.code === 'unauthenticated' || error.code === 'permission_denied') return true;
  // etcd reports these with general codes.
  return isEtcdError(error, 'userEmpty', 'authFailed', 'noPassword');
}

/** The response to an unauthorized request, for all v2 paths except `/v2/keys`. */
export function unauthorizedReply(): Reply {
  return messageReply(401, ETCD_V2_UNAUTHORIZED);
}

/** The HTTP status by v2 error code. All other codes have status 400. */
const HTTP_STATUS: Readonly<Record<number, number>> = {
  100: 404,
  101: 412,
  102: 403,
  105: 412,
  108: 403,
  110: 401,
  300: 500,
};

/** The response of `/v2/keys` to a request that failed. */
export function keyErrorReply(error: ConfetdError): Reply {
  const body = toV2ErrorBody(error);
  // With a status of 500 or above, etcd's clients would try another member and hide the message.
  const status = error.code === 'unimplemented' ? 409 : (HTTP_STATUS[body.errorCode] ?? 400);
  return { ...jsonLine(status, body), headers: { 'X-Etcd-Index': String(body.index) } };
}

function toV2ErrorBody(error: ConfetdError): {
  readonly errorCode: number;
  readonly message: string;
  readonly cause: string;
  readonly index: number;
} {
  if (error instanceof V2Error)
    return { errorCode: error.errorCode, message: error.text, cause: error.reason, index: error.index };
  if (error instanceof KeyRequestError)
    return { errorCode: error.errorCode, message: MESSAGES[error.errorCode], cause: error.reason, index: 0 };
  if (isUnauthorized(error))
    return {
      errorCode: 110,
      message: 'The request requires user authentication',
      cause: ETCD_V2_UNAUTHORIZED,
      index: 0,
    };
  if (error.code === 'invalid_argument')
    return { errorCode: 209, message: MESSAGES[209], cause: error.message, index: 0 };
  return { errorCode: 300, message: 'Raft Internal Error', cause: error.message, index: 0 };
}

/** The response to a failed request, for all v2 paths except `/v2/keys`. */
export function messageReply(status: number, message: string): Reply {
  return { status, contentType: 'application/json', body: goJson({ message }) };
}

/** Returns a handler for `catch` that converts a ConfetdError to a response, and rethrows any other error. */
export function catchAsReply(toReply: (error: ConfetdError) => Reply): (error: unknown) => Reply {
  return (error) => {
    if (error instanceof ConfetdError) return toReply(error);
    throw error;
  };
}
