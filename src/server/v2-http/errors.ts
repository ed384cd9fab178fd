import { ConfetdError, etcdMessage } from '../../lib/index.js';
import { goJson } from '../../lib/text/index.js';
import { noPasswordError } from '../../store/auth/index.js';
import { V2Error } from '../../store/v2/index.js';
import { jsonLine, type Reply } from '../http/response.js';

/** etcd's codes and messages for requests that can be refused without looking at the keys. */
const FAULTS = {
  201: 'PrevValue is Required in POST form',
  202: 'The given TTL in POST form is not a number',
  203: 'The given index in POST form is not a number',
  209: 'Invalid field',
  210: 'Invalid POST form',
  211: 'Value provided on refresh',
  212: 'A TTL must be provided on refresh',
} as const;

export type FaultCode = keyof typeof FAULTS;

/** A request that is wrong in itself. */
export class KeyRequestFault extends ConfetdError {
  readonly errorCode: FaultCode;
  /** What is wrong, in etcd's words. */
  readonly reason: string;

  constructor(errorCode: FaultCode, reason: string) {
    super('invalid_argument', `${FAULTS[errorCode]} (${reason})`);
    this.errorCode = errorCode;
    this.reason = reason;
  }
}

const NO_ACCESS = 'Insufficient credentials';
const LOGIN_ERRORS = [etcdMessage('userEmpty'), etcdMessage('authFailed'), noPasswordError().message];

/** Whether other credentials are needed. */
export function isUnauthorized({ code, message }: ConfetdError): boolean {
  return code === 'unauthenticated' || code === 'permission_denied' || LOGIN_ERRORS.includes(message);
}

/** The response of the other v2 paths than `/v2/keys` to a request that needs other credentials. */
export function unauthorizedAnswer(): Reply {
  return messageAnswer(401, NO_ACCESS);
}

/** All other codes have status 400. */
const STATUS: Readonly<Record<number, number>> = {
  100: 404,
  101: 412,
  102: 403,
  105: 412,
  108: 403,
  110: 401,
  300: 500,
};

/** The response of `/v2/keys` to a request that failed. */
export function keyErrorAnswer(error: ConfetdError): Reply {
  const words = inEtcdsWords(error);
  // From 500 on, etcd's clients would try another member and hide the message.
  const status = error.code === 'unimplemented' ? 409 : (STATUS[words.errorCode] ?? 400);
  return { ...jsonLine(status, words), headers: { 'X-Etcd-Index': String(words.index) } };
}

function inEtcdsWords(error: ConfetdError): {
  readonly errorCode: number;
  readonly message: string;
  readonly cause: string;
  readonly index: number;
} {
  if (error instanceof V2Error)
    return { errorCode: error.errorCode, message: error.text, cause: error.reason, index: error.index };
  if (error instanceof KeyRequestFault)
    return { errorCode: error.errorCode, message: FAULTS[error.errorCode], cause: error.reason, index: 0 };
  if (isUnauthorized(error))
    return {
      errorCode: 110,
      message: 'The request requires user authentication',
      cause: NO_ACCESS,
      index: 0,
    };
  if (error.code === 'invalid_argument')
    return { errorCode: 209, message: FAULTS[209], cause: error.message, index: 0 };
  return { errorCode: 300, message: 'Raft Internal Error', cause: error.message, index: 0 };
}

/** The response of the other v2 paths to a request that failed. */
export function messageAnswer(status: number, message: string): Reply {
  return { status, contentType: 'application/json', body: goJson({ message }) };
}

/** For `catch`: responds to a refusal, and throws any other error. */
export function refusedWith(answer: (error: ConfetdError) => Reply): (error: unknown) => Reply {
  return (error) => {
    if (error instanceof ConfetdError) return answer(error);
    throw error;
  };
}
