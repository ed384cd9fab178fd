import { type FileHandle, mkdtemp, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defer } from '../defer.ts';
import { ConfetdError, messageOf, systemCode } from '../errors.ts';
import { checked, libc } from '../linux/libc.ts';

/** memfd_create(2) */
const MFD_CLOEXEC = 1;

/** Creates a directory that only this user can enter, in $TMPDIR, or else in /dev/shm. */
export async function makeTemporaryDirectory(prefix: string): Promise<string> {
  try {
    return await mkdtemp(join(tmpdir(), prefix));
  } catch (error) {
    // A container with a read-only root file system has this one.
    return await mkdtemp(join('/dev/shm', prefix)).catch(() => {
      throw new ConfetdError(
        'config',
        `can't create a directory in ${tmpdir()} (${systemCode(error) ?? messageOf(error)}): mount a tmpfs there, or set TMPDIR to a writable directory`,
      );
    });
  }
}

/** Opens a new file that is in no directory, so it needs no writable one and leaves nothing behind. Needs Linux and /proc. */
export async function openMemoryFile(name: string): Promise<FileHandle> {
  const descriptor = checked(libc.memfd_create(name, MFD_CLOEXEC), "can't create a file in memory");
  using _ = defer(() => libc.close(descriptor));
  // Node.js makes a FileHandle only from a path.
  return await open(`/proc/self/fd/${descriptor}`, 'r+');
}
