import { ConfetdError, type ErrorCode } from '../../lib/index.js';

/** etcd's v2 error codes that the state decides, with their messages and the nearest general code. */
const V2_ERRORS = {
  100: ['not_found', 'Key not found'],
  101: ['failed_precondition', 'Compare failed'],
  102: ['failed_precondition', 'Not a file'],
  104: ['failed_precondition', 'Not a directory'],
  105: ['already_exists', 'Key already exists'],
  107: ['invalid_argument', 'Root is read only'],
  108: ['failed_precondition', 'Directory not empty'],
  401: ['out_of_range', 'The event in requested index is outdated and cleared'],
} as const satisfies Record<number, readonly [ErrorCode, string]>;

export type V2ErrorCode = keyof typeof V2_ERRORS;

/** A refusal as etcd's v2 API words it. */
export class V2Error extends ConfetdError {
  readonly errorCode: V2ErrorCode;
  /** Such as the path, or `[1 != 13]`. */
  readonly reason: string;
  /** The store's revision when the request was refused. */
  readonly index: number;

  constructor(errorCode: V2ErrorCode, reason: string, index: number) {
    const [code, message] = V2_ERRORS[errorCode];
    super(code, `${message} (${reason})`);
    this.errorCode = errorCode;
    this.reason = reason;
    this.index = index;
  }

  /** The message without the reason. */
  get text(): string {
    return V2_ERRORS[this.errorCode][1];
  }
}
