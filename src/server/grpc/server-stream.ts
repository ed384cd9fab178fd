import { ConfetdError, defer } from '../../lib/index.ts';
import { unlessAborted, withTimeout } from '../../lib/io/index.ts';
import type { ServerStreamHandler, StreamMethod } from '../methods/method.ts';
import type { OpenStream, StreamContext } from './call.ts';
import { toGrpcStatus } from './status.ts';

/**
 * Creates the handler of a server-streaming method. The next message is produced only when the previous one has been
 * sent. With `stallMs`, the call is cancelled if the client receives nothing for that long.
 */
export function serverStream<Request, Response>(
  method: StreamMethod<Request, ServerStreamHandler<Request, Response>>,
  context: Pick<StreamContext, 'clock' | 'log'>,
  stallMs?: number,
): OpenStream<Request, Response> {
  return (call) => {
    const abort = new AbortController();
    const { signal } = abort;
    let responding: Promise<void> | undefined;
    /** Called when all queued responses have been sent. */
    let onDrained = (): void => {};
    const end = (reason: ConfetdError) => abort.abort(reason);
    const fail = (error: unknown) => call.end(toGrpcStatus(error, context.log));

    async function respond(request: Request): Promise<void> {
      const checkPermission = (): void => {
        const denial = stream.denial(request);
        if (denial !== undefined) end(denial);
      };
      const stream = method(call.caller, {
        end,
        // Runs when permissions change. `slice` limits the work in one iteration of the event loop.
        *reauthorize(slice) {
          checkPermission();
          if (slice.consume(1)) yield;
        },
      });
      using _ = defer(() => stream.close());
      const handler = await stream.authorize(request);
      for await (const message of handler(request, call.caller, signal)) {
        // With very many streams, reauthorization after a change of permissions may not have reached this one yet.
        checkPermission();
        signal.throwIfAborted();
        call.send(message);
        if (call.unsentBytes > 0) await waitForDrain();
      }
    }

    async function waitForDrain(): Promise<void> {
      const drained = unlessAborted(new Promise((resolve) => (onDrained = () => resolve(true))), signal);
      if (await (stallMs === undefined ? drained : withTimeout(context.clock, stallMs, drained))) return;
      // If it has been aborted already, the first reason remains.
      end(new ConfetdError('cancelled', 'confetd: the client has stopped reading'));
      signal.throwIfAborted();
    }

    return {
      onMessage(request) {
        // Further messages of the client are ignored.
        call.pause();
        responding = respond(request).then(() => call.end(), fail);
      },
      onHalfClose: () => fail(new ConfetdError('internal', 'grpc: the call has no request')),
      onReady() {
        if (call.unsentBytes === 0) onDrained();
      },
      onCancel() {
        end(new ConfetdError('cancelled', 'confetd: the client has disconnected'));
        return responding;
      },
    };
  };
}
