import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Clock } from '../../lib/io/index.ts';

/** A connection with more queued requests than this is closed. */
const MAX_PIPELINED = 10_000;

/**
 * Serves a pipelined request only after the previous response on its connection is complete, as Go does. Node.js would
 * serve it immediately, but report a closed connection only to the current response, so the later ones would never end.
 * While `isClosing` returns true, the connection is closed instead.
 */
export function serializePipelined(serve: RequestListener, isClosing: () => boolean): RequestListener {
  const waiting = new WeakMap<Socket, number>();
  return (request, response) => {
    if (response.socket !== null) {
      serve(request, response);
      return;
    }
    const count = (waiting.get(request.socket) ?? 0) + 1;
    if (count > MAX_PIPELINED) {
      request.socket.destroy();
      return;
    }
    waiting.set(request.socket, count);
    response.once('socket', (socket) => {
      waiting.set(socket, (waiting.get(socket) ?? 1) - 1);
      // Node is still assigning the socket.
      queueMicrotask(() => {
        if (isClosing()) socket.destroySoon();
        else if (!response.destroyed) serve(request, response);
      });
    });
  };
}

/** Time for a client to stop sending and to read its response. */
const LINGER_MS = 2_000;

/**
 * Lets the client read a response that was sent before its request had arrived completely. If the connection were
 * closed with data still arriving, the kernel would send a reset, which can discard the response on the client's side.
 * So only the sending side is closed at first, and what arrives is discarded.
 */
export function lingerIfIncomplete(request: IncomingMessage, response: ServerResponse, clock: Clock): void {
  // This must run before the server's own listener, which closes the connection.
  response.prependOnceListener('finish', () => {
    const { socket } = request;
    if (request.complete) return;
    socket.destroySoon = () => {
      socket.end();
      request.unpipe();
      request.resume();
      const timer = clock.schedule(LINGER_MS, () => socket.destroy());
      socket.once('close', () => timer.cancel());
    };
  });
}
