import { ConfetdError } from '../../lib/index.js';
import { unlessAborted, withTimeout } from '../../lib/io/index.js';
import type { Messages, StreamMethod } from '../methods/method.js';
import type { OpenStream, StreamContext } from './call.js';
import { toGrpcStatus } from './status.js';

/**
 * A handler for a method that responds with a stream. The next message is made when the client has received the
 * previous one. With `stallMs`, a client that receives nothing for this long is disconnected.
 */
export function serverStream<Request, Response>(
  method: StreamMethod<Request, Messages<Request, Response>>,
  context: Pick<StreamContext, 'clock' | 'log'>,
  stallMs?: number,
): OpenStream<Request, Response> {
  return (call) => {
    const ending = new AbortController();
    const { signal } = ending;
    let responded: Promise<void> | undefined;
    /** Called when the client has received everything. */
    let received = (): void => {};
    const end = (reason: ConfetdError) => ending.abort(reason);
    const fail = (error: unknown) => call.end(toGrpcStatus(error, context.log));

    async function respond(request: Request): Promise<void> {
      const judge = (): void => {
        const refusal = admitted.refusal(request);
        if (refusal !== undefined) end(refusal);
      };
      const admitted = method(call.caller, {
        end,
        *reauthorize(pace) {
          judge();
          if (pace.consume(1)) yield;
        },
      });
      try {
        const ask = await admitted.admit(request);
        for await (const message of ask(request, call.caller, signal)) {
          // With very many streams, it takes turns until all have been judged after a change of permissions.
          judge();
          signal.throwIfAborted();
          call.send(message);
          if (call.unsentBytes > 0) await allReceived();
        }
      } finally {
        admitted.close();
      }
    }

    async function allReceived(): Promise<void> {
      const all = unlessAborted(new Promise((resolve) => (received = () => resolve(true))), signal);
      if (await (stallMs === undefined ? all : withTimeout(context.clock, stallMs, all))) return;
      // If it has been aborted already, the first reason remains.
      end(new ConfetdError('cancelled', 'confetd: the client has stopped reading'));
      signal.throwIfAborted();
    }

    return {
      request(request) {
        // Whatever follows is ignored.
        call.pause();
        responded = respond(request).then(() => call.end(), fail);
      },
      requestsEnded: () => fail(new ConfetdError('internal', 'grpc: the call has no request')),
      sent() {
        if (call.unsentBytes === 0) received();
      },
      left() {
        end(new ConfetdError('cancelled', 'confetd: the client has left'));
        return responded;
      },
    };
  };
}
