import { ConfetdError } from '../../base/errors.js';
import { unlessAborted, within } from '../../io/clock.js';
import type { StreamMethod } from '../methods/method.js';
import type { Messages } from '../methods/service-methods.js';
import type { OpenStream, StreamCall, StreamHandler } from './call.js';
import type { StreamContext } from './context.js';
import { toGrpcStatus } from './errors.js';

/**
 * A handler for a method that responds with a stream. The next message is made when the client has received the
 * previous one. With `stallMs`, a client that receives nothing for this long is disconnected.
 */
export function serverStream<Request, Response>(
  method: StreamMethod<Request, Messages<Request, Response>>,
  context: Pick<StreamContext, 'clock' | 'log'>,
  stallMs?: number,
): OpenStream<Request, Response> {
  return (call) => new ServerStream(call, method, context, stallMs);
}

class ServerStream<Request, Response> implements StreamHandler<Request> {
  readonly #call: StreamCall<Response>;
  readonly #method: StreamMethod<Request, Messages<Request, Response>>;
  readonly #context: Pick<StreamContext, 'clock' | 'log'>;
  readonly #stallMs: number | undefined;
  readonly #ending = new AbortController();
  #responded: Promise<void> | undefined;
  /** Called when the client has received everything. */
  #received = (): void => {};

  constructor(
    call: StreamCall<Response>,
    method: StreamMethod<Request, Messages<Request, Response>>,
    context: Pick<StreamContext, 'clock' | 'log'>,
    stallMs: number | undefined,
  ) {
    this.#call = call;
    this.#method = method;
    this.#context = context;
    this.#stallMs = stallMs;
  }

  request(request: Request): void {
    // Whatever follows is ignored.
    this.#call.pause();
    this.#responded = this.#respond(request).then(
      () => this.#call.end(),
      (error: unknown) => this.#call.end(toGrpcStatus(error, this.#context.log)),
    );
  }

  requestsEnded(): void {
    this.#call.end(
      toGrpcStatus(new ConfetdError('internal', 'grpc: the call has no request'), this.#context.log),
    );
  }

  sent(): void {
    if (this.#call.unsentBytes === 0) this.#received();
  }

  left(): Promise<void> | undefined {
    this.#ending.abort(new ConfetdError('cancelled', 'confetd: the client has left'));
    return this.#responded;
  }

  async #respond(request: Request): Promise<void> {
    const { caller } = this.#call;
    const { signal } = this.#ending;
    const end = (reason: ConfetdError) => this.#ending.abort(reason);
    const judge = (): void => {
      const refusal = admitted.refusal(request);
      if (refusal !== undefined) end(refusal);
    };
    const admitted = this.#method(caller, {
      end,
      *judgeAgain(pace) {
        judge();
        if (pace.spent(1)) yield;
      },
    });
    try {
      const ask = await admitted.admit(request);
      for await (const message of ask(request, caller, signal)) {
        // With very many streams, it takes turns until all have been judged after a change of permissions.
        judge();
        signal.throwIfAborted();
        this.#call.send(message);
        if (this.#call.unsentBytes > 0) await this.#allReceived();
      }
    } finally {
      admitted.close();
    }
  }

  async #allReceived(): Promise<void> {
    const { signal } = this.#ending;
    const stallMs = this.#stallMs;
    const received = unlessAborted(new Promise((resolve) => (this.#received = () => resolve(true))), signal);
    if (await (stallMs === undefined ? received : within(this.#context.clock, stallMs, received))) return;
    // If it has been aborted already, the first reason remains.
    this.#ending.abort(new ConfetdError('cancelled', 'confetd: the client has stopped reading'));
    signal.throwIfAborted();
  }
}
