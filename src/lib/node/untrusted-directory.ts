import { dirname } from 'node:path';
import { codeOf, messageOf, systemCode } from '../errors.js';
import { withEntry } from './safe-path.js';
import { describeWriter, writersOf } from './writers.js';

/**
 * For a process that runs as root: returns a warning if another account can change `directory` or, if that doesn't exist
 * yet, its nearest existing ancestor.
 */
export function untrustedDirectoryWarning(directory: string): string | undefined {
  try {
    const [writer] = withEntry(`${directory}/.`, { follow: true }, (entry) => writersOf(entry.directory));
    return (
      writer &&
      `${describeWriter(writer)} can write to ${writer.directory}, and so take over confetd, which runs as root: use a directory that only root can change, or run confetd as that account`
    );
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return untrustedDirectoryWarning(dirname(directory));
    // Other errors are reported where the directory is used.
    return codeOf(error) === 'config' ? messageOf(error) : undefined;
  }
}
