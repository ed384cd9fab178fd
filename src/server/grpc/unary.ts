import type { Log } from '../../lib/io/index.js';
import type { OpenStream, StreamCall, StreamHandler, UnaryHandler } from './call.js';
import { Status, toGrpcStatus } from './status.js';

/** Calls with one request and one response, as streams. */
export function unary(method: UnaryHandler<unknown, unknown>, log: Log): OpenStream<unknown, unknown> {
  return (call) => new UnaryCall(call, method, log);
}

class UnaryCall implements StreamHandler<unknown> {
  readonly #call: StreamCall<unknown>;
  readonly #method: UnaryHandler<unknown, unknown>;
  readonly #log: Log;
  #isActive = false;
  /** Called at the end of the method if the client has left before. */
  #ended: (() => void) | undefined;

  constructor(call: StreamCall<unknown>, method: UnaryHandler<unknown, unknown>, log: Log) {
    this.#call = call;
    this.#method = method;
    this.#log = log;
  }

  /** Every put passes through here: there is one callback, and no other promise. */
  request(request: unknown): void {
    // Whatever follows is ignored.
    this.#call.pause();
    this.#isActive = true;
    try {
      this.#method(request, this.#call.caller).then(
        (response) => this.#succeed(response),
        (error: unknown) => this.#fail(error),
      );
    } catch (error) {
      this.#fail(error);
    }
  }

  requestsEnded(): void {
    this.#call.end({ code: Status.INTERNAL, details: 'grpc: the call has no request' });
  }

  left(): Promise<void> | undefined {
    return this.#isActive ? new Promise((resolve) => (this.#ended = resolve)) : undefined;
  }

  #succeed(response: unknown): void {
    this.#ended?.();
    try {
      this.#call.send(response);
      this.#call.end();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.#ended?.();
    this.#call.end(toGrpcStatus(error, this.#log));
  }
}
