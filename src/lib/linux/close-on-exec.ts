import { existsSync, readdirSync } from 'node:fs';
import { ConfetdError } from '../errors.js';
import { withChildStartLock } from './child-start.js';
import { libc, loadLibc } from './libc.js';

// fcntl(2)
const F_SETFD = 2;
const FD_CLOEXEC = 1;
const FIRST_AFTER_STDERR = 3;
/** A minimal root file system may lack the link /dev/fd. */
const DESCRIPTORS = process.platform === 'linux' ? '/proc/self/fd' : '/dev/fd';

/**
 * Runs `open`, which opens files without O_CLOEXEC, and keeps child processes from inheriting them. Node opens its own
 * files with that flag, so it is simply set for every descriptor but the standard streams.
 */
export function openCloseOnExec<T>(open: () => T): T {
  if (!existsSync(DESCRIPTORS))
    throw new ConfetdError(
      'config',
      '/proc must be mounted to open a data directory: mount -t proc proc /proc',
    );
  // If this failed after `open`, the files would stay open without the flag.
  loadLibc();
  return withChildStartLock(() => {
    const opened = open();
    for (const name of readdirSync(DESCRIPTORS)) {
      const descriptor = Number(name);
      // Fails for the descriptor that has read the directory, which is closed by now.
      if (descriptor >= FIRST_AFTER_STDERR) libc.fcntl(descriptor, F_SETFD, 'int', FD_CLOEXEC);
    }
    return opened;
  });
}
