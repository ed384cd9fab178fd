import { lstat, unlink } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { dirname, resolve } from 'node:path';
import { untrustedDirectoryWarning } from '../../lib/fs/index.ts';
import { ConfetdError, messageOf } from '../../lib/index.ts';
import { connectionError, MAX_SOCKET_PATH_BYTES } from '../../lib/local-socket/index.ts';

/**
 * Checks that a socket can be created at `path`, and removes one that a killed process has left there.
 * @throws `usage` if the path is unsuitable, and `port_in_use` if a process listens there.
 */
export async function prepareSocketFile(path: string): Promise<void> {
  const unsuitable = (reason: string) => new ConfetdError('usage', `can't listen on ${path}: ${reason}`);
  if (Buffer.byteLength(path) > MAX_SOCKET_PATH_BYTES)
    throw unsuitable(
      `the path of a socket may have at most ${MAX_SOCKET_PATH_BYTES} bytes: use a shorter one`,
    );
  // Whoever can change the directory could answer in place of this daemon, or redirect the removal below.
  const warning = process.geteuid?.() === 0 ? untrustedDirectoryWarning(dirname(resolve(path))) : undefined;
  if (warning !== undefined) throw unsuitable(warning);
  const stats = await lstat(path).catch(() => undefined);
  if (stats === undefined) return;
  if (!stats.isSocket()) throw unsuitable("it exists, and isn't a socket: remove it, or use another path");
  if ((await connectionError({ path })) !== 'ECONNREFUSED')
    throw new ConfetdError(
      'port_in_use',
      `${path} is in use by another process: stop that process, or use another path`,
    );
  await unlink(path).catch((error: unknown) => {
    throw unsuitable(`the old socket can't be removed: ${messageOf(error)}`);
  });
}

/** Stands for the address of all clients of Unix sockets. */
export const UNIX_CLIENT = 'unix';

/** Node.js reports no address for these, but neither for a TCP connection that has been reset. */
const unixConnections = new WeakSet<Socket>();

export function markAsUnix(socket: Socket): void {
  unixConnections.add(socket);
}

/** The IP address of a client, or {@link UNIX_CLIENT}; empty if it is unknown. */
export function clientAddress(socket: Socket): string {
  return unixConnections.has(socket) ? UNIX_CLIENT : (socket.remoteAddress ?? '');
}
