// On a system that can't name the owner of a TCP connection, a daemon refuses local clients on its ports. Beside each
// port it has a private socket, which serves the same API, and which confetd's own clients use in place of the port.

import { existsSync, lstatSync, mkdirSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import type { ServerAddress } from '../address.ts';
import { messageOf, systemCode } from '../errors.ts';
import { isAddressOfThisHost } from '../own-address.ts';
import { type Environment, isExclusive, ownDirectory, runtimeRoots, untrustedWriter } from './directories.ts';
import { connectionError } from './probe.ts';

const WILDCARDS = ['0.0.0.0', '::'];

function socketPath(directory: string, { host, port }: ServerAddress): string {
  return join(directory, 'ports', `${host.replaceAll(':', '_')}-${port}`);
}

/**
 * Returns the path for the private socket of a bound address, in a directory that only root and this account can enter.
 * @throws an error that says why each place is unsuitable.
 */
export function preparePrivateSocket(bound: ServerAddress, env: Environment): string {
  const failures: string[] = [];
  for (const root of runtimeRoots(env)) {
    try {
      const path = socketPath(ownDirectory(root, env), bound);
      mkdirSync(join(path, '..'), { recursive: true, mode: 0o700 });
      return path;
    } catch (error) {
      failures.push(`${root}: ${systemCode(error) ?? messageOf(error)}`);
    }
  }
  throw new Error(failures.join('; '));
}

/** Returns the private socket of the daemon that listens on an address, if root or this account runs it. Never rejects. */
export async function findPrivateSocket(
  { host: name, port }: ServerAddress,
  env: Environment,
): Promise<string | undefined> {
  const host = name === 'localhost' ? '127.0.0.1' : name;
  if (isIP(host) === 0) return undefined;
  for (const root of runtimeRoots(env)) {
    for (const uid of new Set([process.geteuid?.() ?? 0, 0])) {
      const directory = join(root, `confetd-${uid}`);
      for (const bound of [host, ...WILDCARDS]) {
        const path = socketPath(directory, { host: bound, port });
        if (!existsSync(path)) continue;
        try {
          const stats = lstatSync(directory);
          if (stats.uid !== uid || !isExclusive(stats) || untrustedWriter(root) !== undefined) continue;
          if (bound !== host && !isAddressOfThisHost(host)) continue;
        } catch {
          // What can't be examined isn't trusted.
          continue;
        }
        // A daemon that was killed has left its socket, and another program may have the port now.
        if ((await connectionError({ path })) === undefined) return path;
      }
    }
  }
  return undefined;
}
