import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import type { Thenable } from '../../lib/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import type { Caller } from '../../store/auth/index.ts';
import type { ApiLimits } from '../methods/limits.ts';
import type { ResponseHeaders } from '../methods/response-headers.ts';
import type { GrpcStatus } from './status.ts';

/** A streaming call as its handler sees it, whatever protocol the client uses. */
export interface StreamCall<Response> {
  readonly caller: Caller;
  /** Size of the responses that are queued because of flow control. */
  readonly unsentBytes: number;
  /**
   * Whether too many responses are queued for this client, over its calls of this method. If so, {@link StreamHandler.onReady}
   * follows when that may have changed.
   */
  isBackpressured(): boolean;
  /**
   * Calls back when the client acknowledges an HTTP/2 ping; never if the connection is lost. Undefined for other
   * protocols.
   */
  ping?(onAck: () => void): void;
  /** Has no effect after the end of the call. */
  send(response: Response): void;
  /** Ends the call after the responses sent so far. */
  end(failure?: GrpcStatus): void;
  /** Delays further requests. Reading a call also pauses while its client doesn't read the responses. */
  pause(): void;
  resume(): void;
}

/** Receives the events of a call until it has ended. */
export interface StreamHandler<Request> {
  onMessage(request: Request): void;
  /** The client has sent its last request. */
  onHalfClose(): void;
  /** Some of the queued responses have been sent. */
  onReady?(): void;
  /**
   * The client has cancelled or disconnected, or the deadline has passed. If work for the call continues, returns a
   * promise that resolves at its end; until then the call counts toward the client's limit of concurrent streams.
   */
  onCancel(): Promise<void> | undefined;
}

/** Creates the handler for a new streaming call. */
export type OpenStream<Request, Response> = (call: StreamCall<Response>) => StreamHandler<Request>;

/** A method with one request and one response. Throws or rejects with ConfetdErrors. */
export type UnaryHandler<Request, Response> = (request: Request, caller: Caller) => Thenable<Response>;

/** A response that is encoded already. Its parts aren't copied, so they must never be modified. */
export class EncodedMessage {
  readonly parts: readonly Buffer[];

  constructor(parts: readonly Buffer[]) {
    this.parts = parts;
  }
}

/** Returns the response itself, or an {@link EncodedMessage}, or a promise of that. */
export type ResponseEncoder<Response> = (response: Response) => unknown;

/** An {@link OpenStream} for each streaming method of the definition, and a {@link UnaryHandler} for each other one. */
export interface GrpcService {
  readonly definition: ServiceDefinition;
  readonly handlers: Readonly<Record<string, UnaryHandler<never, unknown> | OpenStream<never, never>>>;
  /** For unary methods whose responses may be long. Only gRPC uses these. */
  readonly encoders?: Readonly<Record<string, ResponseEncoder<never>>>;
}

export type Definition = MethodDefinition<unknown, unknown>;

export function isStreaming({ requestStream, responseStream }: Definition): boolean {
  return requestStream || responseStream;
}

/** The dependencies that all stream handlers share. */
export interface StreamContext {
  readonly headers: ResponseHeaders;
  readonly limits: ApiLimits;
  readonly clock: Clock;
  readonly log: Log;
}
