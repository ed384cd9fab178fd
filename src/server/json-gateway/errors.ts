import { STATUS_CODES } from 'node:http';
import { goJson } from '../../lib/text/index.ts';
import { type GrpcStatus, Status } from '../grpc/status.ts';
import { json, type Reply, text } from '../http/response.ts';
import type { ApiVersions } from '../methods/versions.ts';

/** The HTTP status of each gRPC status. */
const HTTP_STATUS: Readonly<Record<Status, number>> = {
  [Status.OK]: 200,
  [Status.CANCELLED]: 499,
  [Status.UNKNOWN]: 500,
  [Status.INVALID_ARGUMENT]: 400,
  [Status.DEADLINE_EXCEEDED]: 504,
  [Status.NOT_FOUND]: 404,
  [Status.ALREADY_EXISTS]: 409,
  [Status.PERMISSION_DENIED]: 403,
  [Status.RESOURCE_EXHAUSTED]: 429,
  [Status.FAILED_PRECONDITION]: 400,
  [Status.ABORTED]: 409,
  [Status.OUT_OF_RANGE]: 400,
  [Status.UNIMPLEMENTED]: 501,
  [Status.INTERNAL]: 500,
  [Status.UNAVAILABLE]: 503,
  [Status.DATA_LOSS]: 500,
  [Status.UNAUTHENTICATED]: 401,
};
const HTTP_STATUS_BEFORE_3_6: Readonly<Record<Status, number>> = {
  ...HTTP_STATUS,
  [Status.CANCELLED]: 408,
  [Status.FAILED_PRECONDITION]: 412,
};

/**
 * Formats the gateway's errors. The bodies have the fields of all versions of etcd, because clients of 3.4 look for
 * `error` and `grpc_code`. Where versions conflict, the one that this member reports decides.
 */
export class GatewayErrors {
  readonly #isBefore36: boolean;
  readonly notFound: Reply;
  readonly notAllowed: Reply;

  constructor(versions: ApiVersions) {
    this.#isBefore36 = versions.storage === undefined;
    this.notFound = this.#isBefore36
      ? text(404, 'Not Found\n')
      : json(404, { code: Status.NOT_FOUND, message: 'Not Found' });
    this.notAllowed = this.#isBefore36
      ? text(405, 'Method Not Allowed\n')
      : json(501, { code: Status.UNIMPLEMENTED, message: 'Method Not Allowed' });
  }

  status({ code }: GrpcStatus): number {
    return (this.#isBefore36 ? HTTP_STATUS_BEFORE_3_6 : HTTP_STATUS)[code];
  }

  /** The response to a call that failed. */
  reply(error: GrpcStatus): Reply {
    const { code, details } = error;
    return {
      status: this.status(error),
      contentType: 'application/json',
      body: goJson({ error: details, message: details, code }),
    };
  }

  /** The last JSON value of a stream that failed. */
  streamTrailer(error: GrpcStatus): string {
    const http_code = this.status(error);
    const { code, details } = error;
    const http_status = STATUS_CODES[http_code];
    const fields = { grpc_code: code, http_code, message: details, http_status };
    return goJson({ error: this.#isBefore36 ? fields : { ...fields, code } });
  }
}
