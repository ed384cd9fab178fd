import { ConfetdError, GRPC_STATUS, messageOf, originalError } from '../../lib/index.ts';
import type { Log } from '../../lib/io/index.ts';
/** The status codes of gRPC. */
export const Status = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;
export type Status = (typeof Status)[keyof typeof Status];

/** The result of a call, as it is sent to the client. */
export interface GrpcStatus {
  readonly code: Status;
  readonly details: string;
}

const NAMES: readonly string[] = Object.keys(Status);

/** The status code's name in Go: `OK`, `InvalidArgument`. */
export function codeName(code: number): string {
  if (code === Status.OK) return 'OK';
  if (code === Status.CANCELLED) return 'Canceled';
  const name = NAMES[code];
  if (name === undefined) return String(code);
  return name.toLowerCase().replace(/(?:^|_)([a-z])/g, (_, letter: string) => letter.toUpperCase());
}

const UNEXPECTED: GrpcStatus = {
  code: Status.INTERNAL,
  details: "confetd: internal error; see the daemon's log for details",
};

/**
 * Converts anything that a handler threw to a status. Errors other than ConfetdErrors are bugs: they are logged here,
 * once, and not revealed to the client.
 */
export function toGrpcStatus(thrown: unknown, log: Log): GrpcStatus {
  const error = originalError(thrown);
  if (error instanceof ConfetdError) {
    return { code: GRPC_STATUS[error.code], details: error.message };
  }
  log.error({ err: error, reason: messageOf(error) }, 'unexpected error in a request');
  return UNEXPECTED;
}
