import type { Log } from '../../lib/io/index.ts';
import type { OpenStream, StreamCall, StreamHandler, UnaryHandler } from './call.ts';
import { Status, toGrpcStatus } from './status.ts';

/** Adapts a unary method to the interface of streaming calls. */
export function unary(method: UnaryHandler<unknown, unknown>, log: Log): OpenStream<unknown, unknown> {
  return (call) => new UnaryCall(call, method, log);
}

class UnaryCall implements StreamHandler<unknown> {
  readonly #call: StreamCall<unknown>;
  readonly #method: UnaryHandler<unknown, unknown>;
  readonly #log: Log;
  #isActive = false;
  /** Set if the client has cancelled, and called when the method settles. */
  #onSettled: (() => void) | undefined;

  constructor(call: StreamCall<unknown>, method: UnaryHandler<unknown, unknown>, log: Log) {
    this.#call = call;
    this.#method = method;
    this.#log = log;
  }

  /** Every put passes through here, so this adds no promise to that of the method. */
  onMessage(request: unknown): void {
    // Further messages of the client are ignored.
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

  onHalfClose(): void {
    this.#call.end({ code: Status.INTERNAL, details: 'grpc: the call has no request' });
  }

  onCancel(): Promise<void> | undefined {
    return this.#isActive ? new Promise((resolve) => (this.#onSettled = resolve)) : undefined;
  }

  #succeed(response: unknown): void {
    this.#onSettled?.();
    try {
      this.#call.send(response);
      this.#call.end();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.#onSettled?.();
    this.#call.end(toGrpcStatus(error, this.#log));
  }
}
