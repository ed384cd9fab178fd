import { ConfetdError } from '../../lib/index.ts';
import type { Http2Stream, ServeStream } from '../http2/stream.ts';
import {
  type Definition,
  type GrpcService,
  isStreaming,
  type OpenStream,
  type ResponseEncoder,
  type UnaryHandler,
} from './call.ts';
import type { CallCounts } from './call-counts.ts';
import { type CallDeps, IncomingCall, type ServedMethod } from './incoming-call.ts';
import { endWithError, rejectNonGrpc } from './response.ts';
import { toGrpcStatus } from './status.ts';
import { unary } from './unary.ts';

/** `grpc-timeout`: at most eight digits, and a unit. */
const TIMEOUT = /^(\d{1,8})([HMSmun])$/;
const UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};
const ENCODINGS = new Set([undefined, 'identity', 'gzip', 'deflate']);

/** Serves gRPC calls over HTTP/2 (grpc/doc/PROTOCOL-HTTP2.md). Protocol errors have the messages of grpc-go. */
export function grpcServer(
  services: readonly GrpcService[],
  deps: CallDeps,
  counts?: CallCounts,
): ServeStream {
  const methods = new Map<string, ServedMethod>();
  for (const { definition: definitions, handlers, encoders } of services) {
    for (const [name, definition] of Object.entries<Definition>(definitions)) {
      const handler = handlers[name];
      const encoder = encoders?.[name] as ResponseEncoder<unknown> | undefined;
      const open = isStreaming(definition)
        ? (handler as OpenStream<unknown, unknown>)
        : unary(withEncoder(handler as UnaryHandler<unknown, unknown>, encoder), deps.log);
      methods.set(definition.path, { definition, open, counts: counts?.of(definition) });
    }
  }
  return (stream) => {
    if (!acceptGrpc(stream)) return;
    const { headers } = stream;
    try {
      const method = methods.get(headers.path);
      if (method === undefined) throw unknownMethod(headers.path, methods);
      const encoding = headers.get('grpc-encoding');
      if (!ENCODINGS.has(encoding))
        throw unimplemented(`grpc: Decompressor is not installed for grpc-encoding "${encoding}"`);
      const timeout = headers.get('grpc-timeout');
      const timeoutMs = timeout === undefined ? undefined : parseTimeoutMs(timeout);
      const call = new IncomingCall(stream, method, deps);
      stream.setReceiver(call);
      if (timeoutMs !== undefined) call.expireAfter(timeoutMs);
    } catch (error) {
      endWithError(stream, toGrpcStatus(error, deps.log));
    }
  };
}

function withEncoder(
  handler: UnaryHandler<unknown, unknown>,
  encode: ResponseEncoder<unknown> | undefined,
): UnaryHandler<unknown, unknown> {
  if (encode === undefined) return handler;
  return async (request, caller) => encode(await handler(request, caller));
}

/** Returns whether the request is a gRPC call, and rejects it otherwise. */
function acceptGrpc(stream: Http2Stream): boolean {
  const { headers } = stream;
  const type = headers.get('content-type') ?? '';
  if (headers.method !== 'POST')
    rejectNonGrpc(
      stream,
      405,
      `Received a HEADERS frame with :method "${headers.method}" which should be POST`,
    );
  else if (type !== 'application/grpc' && !/^application\/grpc[+;]/.test(type))
    rejectNonGrpc(stream, 415, `invalid gRPC request content-type "${type}"`);
  else return true;
  return false;
}

function unknownMethod(path: string, methods: ReadonlyMap<string, unknown>): ConfetdError {
  const [, service = '', method] = /^\/(.*)\/([^/]*)$/.exec(path) ?? [];
  if (method === undefined) return unimplemented(`malformed method name: "${path}"`);
  const isKnown = [...methods.keys()].some((known) => known.startsWith(`/${service}/`));
  return unimplemented(
    isKnown ? `unknown method ${method} for service ${service}` : `unknown service ${service}`,
  );
}

function unimplemented(message: string): ConfetdError {
  return new ConfetdError('unimplemented', message);
}

function parseTimeoutMs(timeout: string): number {
  const [, digits, unit = ''] = TIMEOUT.exec(timeout) ?? [];
  if (digits === undefined) throw new ConfetdError('internal', `malformed grpc-timeout: ${timeout}`);
  return Number(digits) * (UNIT_MS[unit] ?? 0);
}
