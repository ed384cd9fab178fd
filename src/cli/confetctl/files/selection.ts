import { resolve } from 'node:path';
import { filesNamed, type NamedFile } from '../../../lib/text/index.ts';
import { failure } from '../../exit-error.ts';
import { abbreviateList } from '../../progress.ts';
import { shortenPath } from './paths.ts';

/** The sentence about the argument FILE in the help of each command. */
export const FILE_HELP =
  'FILE is the path of a file, or the name of a resource to select all files of that resource.';

/**
 * Returns the files that an argument names. A relative path is resolved against the working directory of confetctl, not
 * that of the daemon.
 */
export function matchFiles<File extends NamedFile>(
  files: readonly File[],
  argument: string,
): readonly File[] {
  return filesNamed(files, argument, resolve(argument));
}

/** The error for an argument that names none of the files, which it lists. */
export function noSuchFile(files: readonly NamedFile[], argument: string): Error {
  const hint =
    files.length === 0
      ? ': conf.d declares none'
      : `; there are: ${abbreviateList(files.map(({ dest }) => shortenPath(dest)))}`;
  return failure(`no resource has dest ${argument}${hint}`);
}
