import { ConfetdError, type ErrorCode } from '../../lib/index.ts';

/** The v2 error codes that depend on the state, each with the closest general code and etcd's message. */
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

/** An error of etcd's v2 API. */
export class V2Error extends ConfetdError {
  readonly errorCode: V2ErrorCode;
  /** The `cause` of etcd's response, such as the path or `[1 != 13]`. */
  readonly reason: string;
  /** The store's revision when the request was rejected. */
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
