// Finds the file that has made a check fail. One command often reads many files, and its error needn't name any of them.

import { basename } from 'node:path';
import { errorLines } from '../../services/index.ts';
import type { Resource } from '../confdir/index.ts';
import {
  findLikelyCauses,
  firstPosition,
  isParse,
  lastLines,
  type PlannedCheck,
} from '../reconcile/index.ts';
import type { FileContent } from './dry-run.ts';

/** A line of some file, as in `/etc/nginx/nginx.conf:12`. */
const POSITION = /\/[^\s/:]*[a-z][^\s/:]*:\d+/i;
/** As in `unknown "hots" variable`. */
const QUOTED_WORD = /["']([\w.-]+)["']/;

/**
 * Returns the files that the output of a failed command points to, or else all files of the command. A service that
 * parses its configuration for one file also reads its others among the `proposed` ones.
 */
export function findPossibleCauses(
  { command, resource: { service }, files }: PlannedCheck<FileContent>,
  proposed: readonly FileContent[],
  output: string,
): readonly Resource[] {
  const read =
    service !== undefined && isParse(command, service)
      ? proposed.filter(({ resource }) => resource.service?.id === service.id)
      : files;
  const cause = locatedIn(read, output) ?? locatedByName(read, output);
  if (cause !== undefined) return [cause];
  const causes = causesByContent(read, output);
  return (causes.length > 0 ? causes : files).map(({ resource }) => resource);
}

/** The file of which the output names a line. Later lines come first, because warnings precede the error. */
export function locatedIn(
  files: readonly Pick<FileContent, 'resource'>[],
  output: string,
): Resource | undefined {
  for (const line of lastLines(output).split('\n').reverse())
    for (const { resource } of files)
      if (firstPosition(line, [{ path: resource.dest, dest: resource.dest }]) !== undefined) return resource;
  return undefined;
}

/** The only file whose name the output has in another directory, as it has for a link in `sites-enabled`. */
function locatedByName(files: readonly FileContent[], output: string): Resource | undefined {
  const lines = lastLines(output);
  const [first, ...others] = files.filter(
    ({ resource: { dest } }) => firstPosition(lines, [{ path: `/${basename(dest)}`, dest }]) !== undefined,
  );
  return others.length === 0 ? first?.resource : undefined;
}

/** For an error without a position: the files that have the word which it quotes, or the path which it names. */
function causesByContent(files: readonly FileContent[], output: string): readonly FileContent[] {
  const error = errorLines(lastLines(output)).join('\n');
  if (POSITION.test(error)) return [];
  const [, word] = QUOTED_WORD.exec(error) ?? [];
  if (word !== undefined) {
    // nginx reports the names of variables in lower case.
    const pattern = new RegExp(`(?<![\\w-])${word.replaceAll('.', '\\.')}(?![\\w-])`, 'i');
    return files.filter(({ content }) => pattern.test(content?.toString('latin1') ?? ''));
  }
  const proposed = files.map(({ resource: { dest }, content }) => ({ dest, desired: { content } }));
  const dests = new Set(findLikelyCauses(error, proposed));
  return files.filter(({ resource }) => dests.has(resource.dest));
}
