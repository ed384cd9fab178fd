import { ConfetdError, etcdMessage, GRPC_STATUS, messageOf } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import { codeName, type GrpcStatus, Status } from './status.js';

const UNEXPECTED: GrpcStatus = {
  code: Status.INTERNAL,
  details: "confetd: internal error; see the daemon's log for details",
};

/**
 * Converts anything that a handler threw to a status. Errors other than ConfetdErrors are bugs: they are logged here,
 * once, and not revealed to the client.
 */
export function toGrpcStatus(error: unknown, log: Log): GrpcStatus {
  if (error instanceof ConfetdError) {
    return { code: GRPC_STATUS[error.code], details: error.message };
  }
  log.error({ err: error, reason: messageOf(error) }, 'unexpected error in a request');
  return UNEXPECTED;
}

/** Why a watch isn't permitted, in the form that etcd's clients recognize. */
export function watchRefusal(error: ConfetdError): string {
  return `rpc error: code = ${codeName(GRPC_STATUS[error.code])} desc = ${error.message}`;
}

/** Cancellation reasons in watch responses, with etcd's texts. */
export const WATCH_RANGE_EMPTY = 'mvcc: watcher range is empty';
export const WATCH_ID_DUPLICATE = 'mvcc: duplicate watch ID provided on the WatchStream';
export const WATCH_COMPACTED = etcdMessage('compacted');
