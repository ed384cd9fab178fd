import { connect, type NetConnectOpts } from 'node:net';
import { systemCode } from '../errors.ts';

/** The size of `sun_path` without its terminator. Node.js would silently shorten a longer path. */
export const MAX_SOCKET_PATH_BYTES = process.platform === 'linux' ? 107 : 103;

/** Connects without sending anything. Resolves with the error's code, or with undefined if a process listens. */
export function connectionError(address: NetConnectOpts): Promise<string | undefined> {
  return new Promise((resolve) => {
    const finish = (code?: string): void => {
      socket.destroy();
      resolve(code);
    };
    const socket = connect(address, finish);
    socket.on('timeout', () => finish('ETIMEDOUT'));
    socket.on('error', (error) => finish(systemCode(error) ?? 'EIO'));
  });
}
