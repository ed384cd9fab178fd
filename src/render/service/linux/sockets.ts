import { once } from 'node:events';
import { readlinkSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { systemError } from '../../../lib/index.js';
import { describeUser, withSocket } from '../../../lib/node/index.js';
import type { Sockets } from '../host.js';
import { listenersOf } from './listeners.js';
import { socketsOf } from './processes.js';

const MAX_ANSWER_BYTES = 16 << 20;

export const linuxSockets: Sockets = {
  listeners: (pid) => listenersOf(pid ?? 'self'),
  openedBy: socketsOf,

  async ask(path, text, signal, owner) {
    // Links below the root directory of a process are resolved as that process sees them.
    const [, proc, start, rest = path] = /^(\/proc\/\d+)\/(root|cwd)(\/.*)$/s.exec(path) ?? [];
    const inside = start === 'cwd' ? `${readlinkSync(`${proc}/cwd`)}${rest}` : rest;
    return withSocket(inside, proc === undefined ? '' : `${proc}/root`, (handle, { uid }) => {
      if (owner !== undefined && uid !== owner)
        throw systemError('EACCES', `${inside} doesn't belong to ${describeUser(owner)}`);
      return exchange(handle, inside, text, signal);
    });
  },

  connect: (host, port, signal) => settled(connect({ host, port }), 'connect', signal),
};

async function exchange(path: string, name: string, text: string, signal: AbortSignal): Promise<string> {
  // The writing side is closed while the answer is still to come.
  const socket = connect({ path, allowHalfOpen: true });
  const chunks: Buffer[] = [];
  let size = 0;
  socket.on('data', (chunk) => {
    chunks.push(chunk);
    size += chunk.length;
    if (size > MAX_ANSWER_BYTES) socket.destroy(new Error(`the answer of ${name} is too long`));
  });
  socket.end(text);
  await settled(socket, 'end', signal);
  return Buffer.concat(chunks).toString();
}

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
