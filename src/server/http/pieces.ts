import type { ServerResponse } from 'node:http';
import type { Clock } from '../../lib/io/index.js';
import { begin, type HttpAnswer, send } from './answer.js';

/** How long a client may take to receive what has been sent; then it is disconnected. */
const STALLED_MS = 60_000;

/**
 * Sends a body that is built piece by piece, as fast as the client receives it. If the client leaves, no more pieces
 * are built.
 */
export async function sendPieces(
  response: ServerResponse,
  answer: Omit<HttpAnswer, 'body'>,
  pieces: Iterator<string, void>,
  clock: Clock,
): Promise<void> {
  const first = pieces.next();
  let next = pieces.next();
  if (next.done === true) {
    send(response, { ...answer, body: first.value ?? '' });
    return;
  }
  if (response.destroyed) return;
  begin(response, answer);
  let accepts = response.write(first.value);
  for (; next.done !== true; next = pieces.next()) {
    await (accepts ? clock.yield() : receivedInTime(response, clock));
    if (response.destroyed) return;
    accepts = response.write(next.value);
  }
  response.end();
}

async function receivedInTime(response: ServerResponse, clock: Clock): Promise<void> {
  const timer = clock.schedule(STALLED_MS, () => response.destroy());
  await received(response);
  timer.cancel();
}

/** Resolves when the client has received enough, or has left. */
export function received(response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      response.off('drain', done);
      response.off('close', done);
      resolve();
    };
    if (response.destroyed) {
      resolve();
      return;
    }
    response.on('drain', done);
    response.on('close', done);
  });
}
