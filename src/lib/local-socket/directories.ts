import { chmodSync, lstatSync, mkdirSync, mkdtempSync, type Stats } from 'node:fs';
import { join, resolve } from 'node:path';
import { systemCode } from '../errors.ts';
import { withEntry } from '../fs/safe-path.ts';
import { describeWriter, writersOf } from '../fs/writers.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** The name of a directory with sockets: `confetd-UID`, or the RuntimeDirectory= of a unit. */
export const DIRECTORY_NAME = /^confetd(?:-[\w.@-]+)?$/;

/** The places that contain such directories, in the order in which a daemon tries them. */
export function runtimeRoots(env: Environment): readonly string[] {
  if (env.CONFETD_RUNTIME_DIR) return [resolve(env.CONFETD_RUNTIME_DIR)];
  // A unit of systemd may have a private /tmp. Otherwise /tmp is better: a logout removes a user's files in /dev/shm.
  return env.INVOCATION_ID ? ['/run', '/dev/shm', '/tmp'] : ['/run', '/tmp', '/dev/shm'];
}

/** Whether this is a directory in which only its owner and root can create entries. */
export function isExclusive(stats: Stats): boolean {
  return stats.isDirectory() && (stats.mode & 0o022) === 0;
}

/** Names an account, besides root and this one, that could replace the entries of others in a directory. */
export function untrustedWriter(directory: string): string | undefined {
  const [writer] = withEntry(`${directory}/.`, { follow: true }, (entry) => writersOf(entry.directory));
  return writer && describeWriter(writer);
}

/**
 * Returns a directory in `root` that only this account can change, and creates it if necessary. The directory is never
 * removed, so that no other account can take its name while a daemon restarts.
 */
export function ownDirectory(root: string, env: Environment): string {
  const writer = untrustedWriter(root);
  if (writer !== undefined) throw new Error(`${writer} could replace the socket`);
  const uid = process.geteuid?.() ?? 0;
  const isOwn = (path: string): boolean => {
    const stats = lstatSync(path, { throwIfNoEntry: false });
    return stats?.uid === uid && isExclusive(stats);
  };
  let directory = join(root, `confetd-${uid}`);
  try {
    mkdirSync(directory, 0o755);
  } catch (error) {
    if (systemCode(error) !== 'EEXIST') {
      const ofUnit = unitDirectories(root, env).find(isOwn);
      if (ofUnit === undefined) throw error;
      return ofUnit;
    }
    // Another account may have taken the name first.
    if (!isOwn(directory)) directory = mkdtempSync(`${directory}.`);
  }
  // Whatever the umask is, the admin group must reach the socket, whose own mode keeps others out.
  chmodSync(directory, 0o755);
  return directory;
}

/** The directories that systemd has created for this unit, as far as confetctl looks there. */
function unitDirectories(root: string, { RUNTIME_DIRECTORY = '' }: Environment): readonly string[] {
  return RUNTIME_DIRECTORY.split(':').filter(
    (path) => path.startsWith(`${root}/`) && DIRECTORY_NAME.test(path.slice(root.length + 1)),
  );
}
