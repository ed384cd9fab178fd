import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import type { Thenable } from '../../lib/index.js';
import type { Clock, Log } from '../../lib/io/index.js';
import type { Caller } from '../../store/auth/index.js';
import type { ApiLimits } from '../methods/limits.js';
import type { ResponseHeaders } from '../methods/response-headers.js';
import type { GrpcStatus } from './status.js';

/** A streaming call as its handler sees it, whatever protocol the client uses. */
export interface StreamCall<Response> {
  readonly caller: Caller;
  /** Size of the responses that wait until the client has room for them. */
  readonly unsentBytes: number;
  /** Whether too much waits for the client in all its calls. If so, {@link StreamHandler.sent} follows. */
  mustWait(): boolean;
  /** Calls back when the client has responded; never if it is gone. Only over HTTP/2. */
  ping?(responded: () => void): void;
  /** Has no effect after the end of the call. */
  send(response: Response): void;
  /** Ends the call after the responses sent so far. */
  end(failure?: GrpcStatus): void;
  /** Delays further requests. Reading a call also pauses while its client doesn't read the responses. */
  pause(): void;
  resume(): void;
}

/** Receives what the client does, until the call has ended. */
export interface StreamHandler<Request> {
  request(request: Request): void;
  /** The client has sent its last request. */
  requestsEnded(): void;
  /** Some of the responses that had to wait have been sent. */
  sent?(): void;
  /**
   * The client has left, or its deadline has passed. If work for it goes on, returns a promise that resolves at its end:
   * until then it counts as one of the client's calls.
   */
  left(): Promise<void> | undefined;
}

export type OpenStream<Request, Response> = (call: StreamCall<Response>) => StreamHandler<Request>;

/** A method with one request and one response. Throws or rejects with ConfetdErrors. */
export type UnaryHandler<Request, Response> = (request: Request, caller: Caller) => Thenable<Response>;

/** An {@link OpenStream} for each streaming method of the definition, and a {@link UnaryHandler} for each other one. */
export interface GrpcService {
  readonly definition: ServiceDefinition;
  readonly handlers: Readonly<Record<string, UnaryHandler<never, unknown> | OpenStream<never, never>>>;
}

export type Definition = MethodDefinition<unknown, unknown>;

export function isStreaming({ requestStream, responseStream }: Definition): boolean {
  return requestStream || responseStream;
}

/** What a stream handler needs besides its method. */
export interface StreamContext {
  readonly headers: ResponseHeaders;
  readonly limits: ApiLimits;
  readonly clock: Clock;
  readonly log: Log;
}
