import { dirname, join } from 'node:path';
import { ConfetdError, messageOf, systemCode } from '../../../../lib/index.js';
import type { Resource } from '../../../confdir/index.js';
import { type FileNow, withoutSetId } from '../../disk/files.js';
import type { Target } from '../../target/target.js';
import type { Look } from '../compare.js';
import { type PassContext, warnOnce } from '../context.js';

/**
 * Saves the file that is about to be replaced as backup 1, after renumbering the older ones. At most `backup` of them
 * are kept. If backup 1 is identical, nothing changes, so retries of a swap that was undone don't displace older
 * backups. Without a state directory there are no backups, which the resource's warning says.
 */
export async function keepBackup(
  { backup, dest }: Pick<Resource, 'backup' | 'dest'>,
  { now }: Pick<Look, 'now'>,
  context: PassContext,
): Promise<void> {
  const { directory } = context.states;
  if (backup === 0 || now === undefined || directory === undefined) return;
  const { files } = context.deps;
  const nth = (number: number): string => backupPath(directory, dest, number);
  try {
    if ((await files.read(nth(1)))?.content.equals(now.content) === true) return;
    const staged = await write(`${nth(1)}.tmp`, now, context);
    for (let number = backup - 1; number >= 1; number--)
      await renameIfThere(nth(number), nth(number + 1), context);
    await files.rename(staged, nth(1));
    await files.syncDirectory(dirname(staged));
  } catch (error) {
    throw backupError(dest, nth(1), error);
  }
}

/**
 * Saves an existing file before confetd replaces it for the first time, whatever `backup` says. The copy is never
 * replaced: if the record of the file is lost, confetd's own version would pass for the original.
 */
export async function keepOriginal(
  { resource, state }: Target,
  { now }: Pick<Look, 'now'>,
  context: PassContext,
): Promise<void> {
  const { directory } = context.states;
  const isOwn = state.applied !== undefined || state.swap?.former === 'none';
  if (isOwn || now === undefined || directory === undefined) return;
  const { name, dest } = resource;
  const { files, log } = context.deps;
  const path = backupPath(directory, dest, 'orig');
  try {
    if ((await files.read(path)) !== undefined) return;
    await files.rename(await write(`${path}.tmp`, now, context), path);
    await files.syncDirectory(dirname(path));
  } catch (error) {
    throw backupError(dest, path, error);
  }
  log.info({ dest, resource: name, path }, `confetd takes over ${dest}: the original is kept as ${path}`);
  context.report({ type: 'original kept', dest, path });
}

function backupError(dest: string, path: string, cause: unknown): ConfetdError {
  return new ConfetdError('disk', `can't back up ${dest} to ${path}: ${messageOf(cause)}`, { cause });
}

/** Saves a file that somebody has edited since it was swapped in, even if the resource wants no backups. */
export async function keepEdit(resource: Resource, now: FileNow, context: PassContext): Promise<void> {
  const { dest, backup } = resource;
  const { directory } = context.states;
  if (directory === undefined) return;
  await keepBackup({ dest, backup: Math.max(1, backup) }, { now }, context);
  const path = backupPath(directory, dest, 1);
  context.deps.log.warn({ dest, path }, `${dest} was edited meanwhile: the edit is kept as ${path}`);
}

/**
 * Warns if the resource wants backups and there is no state directory for them. With --strict, this fails with
 * `config`.
 */
export function checkBackups(target: Target, context: PassContext): void {
  const { pass, states } = context;
  const { dest, backup, position } = target.resource;
  if (backup === 0 || states.directory !== undefined) {
    target.warn('backup', undefined);
    return;
  }
  const what = `${position.file}:${position.line}: backup = ${backup} needs a state directory`;
  if (pass.strict) throw new ConfetdError('config', `${what}: start confetd with --state-dir`);
  warnOnce(
    target,
    'backup',
    { code: 'ConfigIgnored', detail: `${what}: without --state-dir no backups of ${dest} are kept` },
    context,
  );
}

/**
 * Path of a backup in the state directory, which contains the path of the destination. Backups aren't kept next to
 * the destination, because services that read a whole directory, such as logrotate, would read them too.
 */
function backupPath(stateDirectory: string, dest: string, suffix: number | 'orig'): string {
  return join(stateDirectory, 'backup', `${dest}.${suffix}`);
}

async function write(
  path: string,
  { content, mode, uid, gid }: FileNow,
  context: PassContext,
): Promise<string> {
  const { files } = context.deps;
  await files.makeDirectory(dirname(path), 0o700);
  // A crash may have left one behind.
  await files.remove(path);
  try {
    await files.create(path, { mode, uid, gid }, content);
  } catch (error) {
    // Only root can preserve another owner.
    if (systemCode(error) !== 'EPERM') throw error;
    await files.create(path, { mode: withoutSetId(mode), uid: undefined, gid: undefined }, content);
  }
  return path;
}

async function renameIfThere(from: string, to: string, { deps: { files } }: PassContext): Promise<void> {
  try {
    await files.rename(from, to);
  } catch (error) {
    if (systemCode(error) !== 'ENOENT') throw error;
  }
}
