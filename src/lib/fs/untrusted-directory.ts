import { dirname } from 'node:path';
import { codeOf, messageOf, systemCode } from '../errors.ts';
import { withEntry } from './safe-path.ts';
import { describeWriter, type Writer, writerOfFile, writersOf } from './writers.ts';

/**
 * For a process that runs as root: returns a warning if another account can change `directory` or, if that doesn't exist
 * yet, its nearest existing ancestor.
 */
export function untrustedDirectoryWarning(directory: string): string | undefined {
  try {
    const [writer] = withEntry(`${directory}/.`, { follow: true }, (entry) => writersOf(entry.directory));
    return writer && takeoverWarning(writer);
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return untrustedDirectoryWarning(dirname(directory));
    // Other errors are reported where the directory is used.
    return codeOf(error) === 'config' ? messageOf(error) : undefined;
  }
}

/** Like {@link untrustedDirectoryWarning}, for a file that is run as code, or the one that a link leads to. */
export function untrustedFileWarning(path: string): string | undefined {
  try {
    const writer = withEntry(
      path,
      { follow: true },
      (entry) =>
        writersOf(entry.directory, entry.stats)[0] ?? (entry.stats && writerOfFile(entry.path, entry.stats)),
    );
    return writer && takeoverWarning(writer);
  } catch (error) {
    return codeOf(error) === 'config' ? messageOf(error) : undefined;
  }
}

function takeoverWarning(writer: Writer): string {
  return `${describeWriter(writer)} can write to ${writer.directory}, and so take over confetd, which runs as root: let only root change it, or run confetd as that account`;
}
