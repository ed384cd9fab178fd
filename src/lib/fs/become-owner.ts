import type { Stats } from 'node:fs';
import { dirname } from 'node:path';
import { systemCode } from '../errors.ts';
import { findAccount } from '../linux/name-service.ts';
import { switchAccount } from '../linux/switch-account.ts';
import { withEntry } from './safe-path.ts';

/**
 * If this process is root's, and another account owns the directory, becomes that account for good, and returns its ID.
 * The account can then use the files that are created there, and its links lead only where it could go itself. For a
 * directory that doesn't exist yet, the nearest existing ancestor counts.
 *
 * @throws `config` if the path leads through a link that isn't safe to follow.
 */
export async function becomeOwnerOf(directory: string): Promise<number | undefined> {
  if (process.geteuid?.() !== 0) return undefined;
  const { uid, gid } = nearestDirectory(directory);
  if (uid === 0) return undefined;
  // The owner of a container's volume may have no entry in the name service.
  const account = await findAccount(uid);
  switchAccount(uid, account?.gid ?? gid, account?.groups ?? [], []);
  return uid;
}

function nearestDirectory(path: string): Stats {
  try {
    return withEntry(`${path}/.`, { follow: true }, (entry) => entry.directory.stats);
  } catch (error) {
    if (systemCode(error) !== 'ENOENT' && systemCode(error) !== 'ENOTDIR') throw error;
    return nearestDirectory(dirname(path));
  }
}
