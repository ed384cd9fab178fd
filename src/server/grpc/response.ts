import { percentEncoded } from '../../proto/index.js';
import { HeaderEncoder } from '../http2/hpack/encoder.js';
import type { Http2Stream } from '../http2/stream.js';
import { type GrpcStatus, Status } from './status.js';

/** Without a dynamic table, the same blocks are valid on all connections. */
const ENCODER = new HeaderEncoder();
const HEAD = [':status', '200', 'content-type', 'application/grpc'] as const;
const HEAD_BLOCK = ENCODER.encode(HEAD);
const SUCCESS_BLOCK = ENCODER.encode(['grpc-status', '0']);
/** Clients may refuse long headers. */
const MAX_DETAILS = 4_000;

/** Sends the headers, unless they have been sent. */
export function begin(stream: Http2Stream): void {
  if (!stream.hasResponse) stream.respond(HEAD_BLOCK);
}

export function succeed(stream: Http2Stream): void {
  begin(stream);
  stream.end(SUCCESS_BLOCK);
}

export function fail(stream: Http2Stream, status: GrpcStatus): void {
  if (stream.hasResponse) stream.end(ENCODER.encode(trailers(status)));
  else stream.respond(ENCODER.encode([...HEAD, ...trailers(status)]), true);
}

/** Refuses a request that isn't gRPC. */
export function refuse(stream: Http2Stream, httpStatus: number, details: string): void {
  const fields = [':status', String(httpStatus), ...HEAD.slice(2)];
  stream.respond(ENCODER.encode([...fields, ...trailers({ code: Status.INTERNAL, details })]), true);
}

function trailers({ code, details }: GrpcStatus): readonly string[] {
  return ['grpc-status', String(code), 'grpc-message', percentEncoded(details.slice(0, MAX_DETAILS))];
}
