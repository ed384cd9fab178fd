import { percentEncoded } from '../../proto/index.js';
import { HeaderEncoder } from '../http2/hpack/encoder.js';
import type { Http2Stream } from '../http2/stream.js';
import { type GrpcStatus, Status } from './status.js';

/** Without an HPACK dynamic table, the same encoded header blocks are valid on all connections. */
const ENCODER = new HeaderEncoder();
const HEADERS = [':status', '200', 'content-type', 'application/grpc'] as const;
const HEADERS_BLOCK = ENCODER.encode(HEADERS);
const SUCCESS_BLOCK = ENCODER.encode(['grpc-status', '0']);
/** Clients may reject long headers. */
const MAX_DETAILS_LENGTH = 4_000;

/** Sends the headers, unless they have been sent. */
export function sendHeaders(stream: Http2Stream): void {
  if (!stream.headersSent) stream.respond(HEADERS_BLOCK);
}

export function endWithOk(stream: Http2Stream): void {
  sendHeaders(stream);
  stream.end(SUCCESS_BLOCK);
}

export function endWithError(stream: Http2Stream, status: GrpcStatus): void {
  if (stream.headersSent) stream.end(ENCODER.encode(trailers(status)));
  else stream.respond(ENCODER.encode([...HEADERS, ...trailers(status)]), true);
}

/** Responds with an HTTP error to a request that isn't gRPC. */
export function rejectNonGrpc(stream: Http2Stream, httpStatus: number, details: string): void {
  const fields = [':status', String(httpStatus), ...HEADERS.slice(2)];
  stream.respond(ENCODER.encode([...fields, ...trailers({ code: Status.INTERNAL, details })]), true);
}

function trailers({ code, details }: GrpcStatus): readonly string[] {
  return ['grpc-status', String(code), 'grpc-message', percentEncoded(details.slice(0, MAX_DETAILS_LENGTH))];
}
