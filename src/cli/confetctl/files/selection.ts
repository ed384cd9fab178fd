import { resolve } from 'node:path';
import { filesNamed, type NamedFile } from '../../../lib/text/index.js';
import type { HookStatus } from '../../../proto/generated/render.js';
import { failure } from '../../exit-error.js';
import { abbreviateList } from '../../progress.js';
import { badArguments, type Invocation } from '../command.js';
import { shortenPath } from './paths.js';
import { callRenderer } from './renderer.js';

/** The sentence about the argument FILE in the help of each command. */
export const FILE_HELP =
  'FILE is the path of a file, or the name of a resource, which stands for all of its files.';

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

/** Like {@link matchFiles}, but fails with the available files if the argument names none. */
export function requireFiles<File extends NamedFile>(
  files: readonly File[],
  argument: string,
): readonly File[] {
  const matches = matchFiles(files, argument);
  if (matches.length > 0) return matches;
  const hint =
    files.length === 0
      ? ': conf.d declares none'
      : `; there are: ${abbreviateList(files.map(({ dest }) => shortenPath(dest)))}`;
  throw failure(`no resource has dest ${argument}${hint}`);
}

/** Returns the paths of the daemon's files that the command's only argument names; undefined if it has no argument. */
export async function argumentDests(
  invocation: Invocation,
  commandName: string,
): Promise<readonly string[] | undefined> {
  const [argument, ...more] = invocation.args;
  if (more.length > 0) throw badArguments(`${commandName} takes one file`);
  if (argument === '') throw badArguments(`${commandName}: the file's path is empty`);
  if (argument === undefined) return undefined;
  const { resources, hidden } = await callRenderer((await invocation.client()).renderStatus());
  // The status omits files whose keys the user may not read. The daemon decides what the user may do with those.
  if (hidden > 0 && matchFiles(resources, argument).length === 0) return [resolve(argument)];
  return requireFiles(resources, argument).map(({ dest }) => dest);
}

/** Returns the hook that the command's only argument names, if any. A file of the same name can be given by its path. */
export async function argumentHook(invocation: Invocation): Promise<HookStatus | undefined> {
  const [argument, ...more] = invocation.args;
  // The name of a hook ends with its number, so other arguments need no request.
  if (argument === undefined || more.length > 0 || !/#\d+$/.test(argument)) return undefined;
  const { hooks } = await callRenderer((await invocation.client()).renderStatus());
  return hooks.find(({ name }) => name === argument);
}
