import { once } from 'node:events';
import { lstatSync, rmSync } from 'node:fs';
import type { Server } from 'node:net';
import { join } from 'node:path';
import { messageOf, systemCode } from '../errors.ts';
import { type Environment, ownDirectory, runtimeRoots } from './directories.ts';
import { connectionError, MAX_SOCKET_PATH_BYTES } from './probe.ts';

const MAX_DAEMONS_PER_NAME = 99;
const LONGEST_SUFFIX = `-${MAX_DAEMONS_PER_NAME}.sock`;
/** A name is shortened to fit into the path, but not below this length. */
const MIN_NAME_LENGTH = 8;

/**
 * Has a server listen on a socket to which only root and this account can connect, and returns its path. The file is
 * named after the end of `label`, so a daemon has the same path after a restart. Closing the server removes the file.
 * @throws an error that says why each place is unsuitable.
 */
export async function listenLocally(server: Server, label: string, env: Environment): Promise<string> {
  const failures: string[] = [];
  for (const root of runtimeRoots(env)) {
    try {
      return await listenIn(ownDirectory(root, env), server, label);
    } catch (error) {
      failures.push(`${root}: ${systemCode(error) ?? messageOf(error)}`);
    }
  }
  throw new Error(failures.join('; '));
}

async function listenIn(directory: string, server: Server, label: string): Promise<string> {
  const room = MAX_SOCKET_PATH_BYTES - Buffer.byteLength(join(directory, LONGEST_SUFFIX));
  if (room < MIN_NAME_LENGTH) throw new Error('the path is too long for a socket');
  const name = label.replace(/\W+/g, '-').slice(-room);
  for (let number = 1; ; number++) {
    const path = join(directory, number === 1 ? `${name}.sock` : `${name}-${number}.sock`);
    await removeIfStale(path);
    try {
      await bind(server, path);
      return path;
    } catch (error) {
      if (systemCode(error) !== 'EADDRINUSE' || number === MAX_DAEMONS_PER_NAME) throw error;
    }
  }
}

/** Removes the socket of a daemon that was killed, unless another daemon has replaced it during the probe. */
async function removeIfStale(path: string): Promise<void> {
  const changedAt = () => lstatSync(path, { bigint: true, throwIfNoEntry: false })?.ctimeNs;
  const before = changedAt();
  if (before === undefined || (await connectionError({ path })) !== 'ECONNREFUSED') return;
  if (changedAt() === before) rmSync(path, { force: true });
}

async function bind(server: Server, path: string): Promise<void> {
  // `listen` creates the file before it returns. With a later chmod, others could connect in between.
  const umask = process.umask(0o077);
  try {
    server.listen({ path, exclusive: true });
  } finally {
    process.umask(umask);
  }
  await once(server, 'listening');
}
