import { constants } from 'node:os';
import { AssertionError } from './assert.ts';

/**
 * Every error that a user or client may see has one of these codes. Where it leaves the process (as a gRPC status, an
 * HTTP response or an exit code), the code is translated once; no code parses messages. docs/reference/states.md explains
 * those that clients get. The numbers are gRPC's statuses (grpc/doc/statuscodes.md).
 */
export const GRPC_STATUS = {
  // A client's request can't be fulfilled (from etcd's list of errors, with etcd's messages).
  invalid_argument: 3,
  out_of_range: 11,
  not_found: 5,
  already_exists: 6,
  failed_precondition: 9,
  resource_exhausted: 8,
  permission_denied: 7,
  unauthenticated: 16,
  unavailable: 14,
  deadline_exceeded: 4,
  cancelled: 1,
  unimplemented: 12,
  data_loss: 15,
  unknown: 2,
  // This process can't continue or can't start.
  internal: 13,
  // A read that meets damage gets this one, and clients retry `Unavailable` at another member.
  data_dir: 14,
  data_dir_in_use: 13,
  wal_corrupt: 15,
  port_in_use: 13,
  disk: 13,
  usage: 3,
  // Rendering.
  config: 9,
  template: 9,
  command: 9,
  source: 14,
} as const;
export type ErrorCode = keyof typeof GRPC_STATUS;

/** Whether this version knows a code that another process has sent. */
export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(GRPC_STATUS, code);
}

/** The error code for a gRPC status that another server has sent. */
export function codeOfStatus(status: number): ErrorCode {
  const codes = Object.keys(GRPC_STATUS) as ErrorCode[];
  return codes.find((code) => GRPC_STATUS[code] === status) ?? 'unknown';
}

/** A place in a file. Lines start at 1; a column of 0 may be unknown. Go templates name a file by its base name. */
export interface ErrorPosition {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

interface ConfetdErrorOptions {
  readonly cause?: unknown;
  readonly summary?: string | undefined;
  readonly position?: ErrorPosition | undefined;
}

/** The base class of errors that users see: a code for programs, a message for users, and the cause. */
export class ConfetdError extends Error {
  override readonly name = 'ConfetdError';
  readonly code: ErrorCode;
  /** For a message that may quote values of keys: where the error occurred, without those values. */
  readonly summary: string | undefined;
  /** The position that the message names, for programs. */
  readonly position: ErrorPosition | undefined;

  constructor(code: ErrorCode, message: string, options?: ConfetdErrorOptions) {
    super(message, options);
    this.summary = options?.summary;
    this.position = options?.position;
    this.code = code;
  }
}

/**
 * If a block with `using` throws and its disposal fails too, both errors are wrapped in a SuppressedError, which has no
 * code and a fixed message. Returns the block's error then. The class isn't named, because browsers lack it.
 */
export function originalError(thrown: unknown): unknown {
  return thrown instanceof Error && 'suppressed' in thrown ? originalError(thrown.suppressed) : thrown;
}

/** The message of any thrown value. */
export function messageOf(thrown: unknown): string {
  const error = originalError(thrown);
  // If all addresses of a host name fail, Node.js gives the error no message of its own.
  if (error instanceof AggregateError && error.message === '') return error.errors.map(messageOf).join(', ');
  return error instanceof Error ? error.message.replace(NODE_CA_ADVICE, '') : String(error);
}

/** Node.js appends this to errors about an unknown CA. The executable takes no flags of Node.js. */
const NODE_CA_ADVICE = /; if the root CA is installed locally, try running Node\.js with --use-system-ca/;

/** The code of any thrown value; undefined if it isn't a {@link ConfetdError}. */
export function codeOf(thrown: unknown): ErrorCode | undefined {
  const error = originalError(thrown);
  return error instanceof ConfetdError ? error.code : undefined;
}

/** Returns a handler for `catch` that turns errors with these codes into undefined, and throws all others again. */
export function undefinedFor(...codes: readonly ErrorCode[]): (thrown: unknown) => undefined {
  return (thrown) => {
    if (!codes.some((code) => code === codeOf(thrown))) throw thrown;
  };
}

/** The position of any thrown value; undefined if it has none. */
export function positionOf(thrown: unknown): ErrorPosition | undefined {
  const error = originalError(thrown);
  return error instanceof ConfetdError ? error.position : undefined;
}

/** Creates an error like Node.js's system errors, with a `code` such as ENOENT. */
export function systemError(code: string, message: string): Error {
  return Object.assign(new Error(`${code}: ${message}`), { code });
}

/** The `code` of a Node system error (`ENOSPC`, `EADDRINUSE`, …), if it is one. */
export function systemCode(thrown: unknown): string | undefined {
  const error = originalError(thrown);
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}

/**
 * Whether a write has failed because the disk is full, or the account has exceeded its disk quota. Node.js has no name
 * for the second error, and gives it the code "Unknown system error -122" (versions 20 to 26), so only its number tells.
 */
export function isOutOfSpace(thrown: unknown): boolean {
  const error = originalError(thrown);
  if (systemCode(error) === 'ENOSPC') return true;
  return error instanceof Error && 'errno' in error && error.errno === -constants.errno.EDQUOT;
}

/** Whether an error comes from a mistake in the code. Node.js gives a code to those that bad input causes. */
export function isBug(thrown: unknown): boolean {
  const error = originalError(thrown);
  const types = [AssertionError, TypeError, RangeError, ReferenceError];
  return types.some((type) => error instanceof type) && systemCode(error) === undefined;
}

/** Whether an addon can't be loaded on this system. No advice about the file or the disk at hand would help then. */
export function isAddonError(error: unknown): boolean {
  return systemCode(error) === 'ERR_DLOPEN_FAILED';
}
