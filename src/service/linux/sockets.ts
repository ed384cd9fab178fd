import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Sockets } from '../host.js';
import { listenersOf } from './listeners.js';
import { socketsOf } from './processes.js';

const MAX_ANSWER_BYTES = 16 << 20;

export const linuxSockets: Sockets = {
  listeners: (pid) => listenersOf(pid ?? 'self'),
  openedBy: socketsOf,

  async ask(path, text, signal) {
    // The writing side is closed while the answer is still to come.
    const socket = connect({ path, allowHalfOpen: true });
    const chunks: Buffer[] = [];
    let size = 0;
    socket.on('data', (chunk) => {
      chunks.push(chunk);
      size += chunk.length;
      if (size > MAX_ANSWER_BYTES) socket.destroy(new Error(`the answer of ${path} is too long`));
    });
    socket.end(text);
    await settled(socket, 'end', signal);
    return Buffer.concat(chunks).toString();
  },

  connect: (host, port, signal) => settled(connect({ host, port }), 'connect', signal),
};

/** Resolves at an event, rejects if the socket fails or the signal aborts, and closes the socket in any case. */
async function settled(socket: Socket, event: 'connect' | 'end', signal: AbortSignal): Promise<void> {
  // Nobody waits for a later error, which would otherwise end the process.
  socket.on('error', () => undefined);
  try {
    await once(socket, event, { signal });
  } catch (error) {
    throw signal.aborted ? new Error('no answer in time') : error;
  } finally {
    socket.destroy();
  }
}
