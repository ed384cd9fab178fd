import { relative } from 'node:path';

/** Shortens a path below this client's working directory to a relative one. */
export function shortenPath(dest: string): string {
  const cwd = process.cwd();
  const path = relative(cwd, dest);
  return cwd === '/' || path === '' || path.startsWith('..') ? dest : path;
}

/**
 * Shortens the paths in an error from the daemon as {@link shortenPath} does. The working directory may also occur in the
 * middle of a path, as in that of a backup, so it is removed only at the start of a word. Lines after the first stay
 * as they are: they quote a file or a command.
 */
export function shortenPathsIn(error: string): string {
  const prefix = `${process.cwd()}/`;
  if (prefix === '//') return error;
  const lineEnd = `${error}\n`.indexOf('\n');
  return error.replaceAll(prefix, (_, offset: number) => {
    const startsWord = offset === 0 || /[\s"'`(]/.test(error.charAt(offset - 1));
    const hasName = /[^\s"'`)/:,]/.test(error.charAt(offset + prefix.length));
    return offset < lineEnd && startsWord && hasName ? '' : prefix;
  });
}
