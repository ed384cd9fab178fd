import type { OutgoingHttpHeaders } from 'node:http2';
import { percentEncoded } from '../../proto/index.ts';
import type { Http2Stream } from '../http2/stream.ts';
import { type GrpcStatus, Status } from './status.ts';

const HEADERS = { ':status': 200, 'content-type': 'application/grpc' };
const SUCCESS = { 'grpc-status': Status.OK };
/** Clients may reject long headers. */
const MAX_DETAILS_LENGTH = 4_000;

/** Sends the headers, unless they have been sent. */
export function sendHeaders(stream: Http2Stream): void {
  if (!stream.headersSent) stream.respond(HEADERS);
}

export function endWithOk(stream: Http2Stream): void {
  sendHeaders(stream);
  stream.end(SUCCESS);
}

export function endWithError(stream: Http2Stream, status: GrpcStatus): void {
  if (stream.headersSent) stream.end(trailers(status));
  else stream.respond({ ...HEADERS, ...trailers(status) }, true);
}

/** Responds with an HTTP error to a request that isn't gRPC. */
export function rejectNonGrpc(stream: Http2Stream, httpStatus: number, details: string): void {
  stream.respond(
    { ...HEADERS, ':status': httpStatus, ...trailers({ code: Status.INTERNAL, details }) },
    true,
  );
}

function trailers({ code, details }: GrpcStatus): OutgoingHttpHeaders {
  return { 'grpc-status': code, 'grpc-message': percentEncoded(details.slice(0, MAX_DETAILS_LENGTH)) };
}
