import { hash } from 'node:crypto';
import { dirname } from 'node:path';
import { ConfetdError, messageOf, systemCode } from '../../../lib/index.js';
import type { Resource } from '../../confdir/index.js';
import { type Attributes, type FileNow, withoutSetId } from '../disk/files.js';
import type { Target } from '../target/target.js';
import { type PassContext, warnOnce } from './context.js';
import { type Draft, NOTHING, sha256 } from './draft.js';

/** The current state of a destination, and the attributes that its resource wants. */
export interface Look {
  /** The real path, with links resolved. */
  readonly path: string;
  readonly now: FileNow | undefined;
  /** Version of the file, determined before it was read. */
  readonly version: string;
  readonly wanted: Attributes;
}

/** Reads the current state of a destination. Creates its directory if the resource says so. */
export async function look(target: Target, context: PassContext): Promise<Look> {
  const { resource } = target;
  const path = await realPath(resource, context);
  const version = await context.deps.files.version(path);
  let now: FileNow | undefined;
  try {
    now = await context.deps.files.read(path);
  } catch (error) {
    throw unusable(resource, path, error);
  }
  return { path, now, version, wanted: await wantedAttributes(target, now, context) };
}

/** The current file; undefined if there is none or it can't be read. */
export async function fileNow({ resource }: Target, { deps }: PassContext): Promise<FileNow | undefined> {
  try {
    return await deps.files.read(await deps.files.resolve(resource.dest));
  } catch {
    return undefined;
  }
}

/**
 * Adds the position in conf.d to a file system error of a destination, such as a loop of links or a missing
 * permission.
 */
function placed({ dest, position }: Pick<Resource, 'dest' | 'position'>, error: unknown): unknown {
  if (systemCode(error) === 'ETIMEDOUT') return error;
  const message = `${position.file}:${position.line}: dest ${dest}: ${messageOf(error)}`;
  return new ConfetdError('config', message, { cause: error });
}

/** The error for a destination that can't be read, such as a directory, with its position in conf.d. */
function unusable({ dest, position }: Resource, path: string, error: unknown): unknown {
  if (systemCode(error) !== 'EISDIR') return placed({ dest, position }, error);
  const at = path === dest ? dest : `${dest} (${path})`;
  return new ConfetdError(
    'config',
    `${position.file}:${position.line}: dest ${at} is not a regular file but a directory, a device, a pipe or a socket: name a file`,
  );
}

async function realPath(resource: Resource, { deps, pass }: PassContext): Promise<string> {
  const { dest } = resource;
  try {
    return await deps.files.resolve(dest);
  } catch (error) {
    if (systemCode(error) !== 'ENOENT') throw placed(resource, error);
    // If dest is a link, the missing directory is that of the file it points to.
    const directory = (error as NodeJS.ErrnoException).path ?? dirname(dest);
    if (!resource.createDestDirs) {
      throw new ConfetdError(
        'config',
        `the directory ${directory} of dest ${dest} doesn't exist: make it, or write create_dest_dirs = true`,
      );
    }
    if (pass.isPreview) return dest;
    await deps.files.makeDirectory(directory, 0o755);
    return deps.files.resolve(dest);
  }
}

/** Unset attributes stay as they are; a new file gets 0644 and the owner of the process. */
async function wantedAttributes(
  target: Target,
  now: FileNow | undefined,
  context: PassContext,
): Promise<Attributes> {
  const { mode, uid, gid, owner, group } = target.resource;
  const { accounts } = context.deps;
  const missing: string[] = [];
  const numbered = async (key: 'owner' | 'group', name: string | undefined): Promise<number | undefined> => {
    if (name === undefined) return undefined;
    const found = await (key === 'owner' ? accounts.user(name) : accounts.group(name));
    if (found === undefined) missing.push(`${key} ${JSON.stringify(name)}`);
    return found;
  };
  const askedUid = uid ?? (await numbered('owner', owner));
  const askedGid = gid ?? (await numbered('group', group));
  if (missing.length > 0) warnMissingAccounts(target, missing, context);
  else target.warn('owner', undefined);
  // Otherwise, whoever creates the file first would get its secrets, and could edit it.
  if (now?.mayBePlanted === true && askedUid !== now.uid)
    return { mode: mode ?? now.mode & 0o644, uid: askedUid ?? 0, gid: askedGid ?? 0 };
  const ids = { uid: askedUid ?? now?.uid, gid: askedGid ?? now?.gid };
  if (mode !== undefined || now === undefined) return { mode: mode ?? 0o644, ...ids };
  return { mode: ids.uid === now.uid && ids.gid === now.gid ? now.mode : withoutSetId(now.mode), ...ids };
}

/**
 * This is only a warning, because confd ignores the names altogether: its configuration has to work on a host that
 * lacks an account.
 */
function warnMissingAccounts(target: Target, missing: readonly string[], context: PassContext): void {
  const { dest, position } = target.resource;
  const what = `${position.file}:${position.line}: this host has no ${missing.join(' and no ')}`;
  if (context.pass.strict)
    throw new ConfetdError('config', `${what}: name an account that it has, or a number`);
  warnOnce(
    target,
    'owner',
    { code: 'ConfigIgnored', detail: `${what}: ${dest} keeps the owner that it has` },
    context,
  );
}

/** The mode and owner that the resource requests, to distinguish a changed resource from a changed file. */
export function askedAttributes({ mode, uid, gid, owner, group }: Resource): string {
  return [mode?.toString(8), owner ?? uid, group ?? gid].join(':');
}

/**
 * How the file differs from what is wanted, in confd's words; empty if it is in sync. `withChecksums` must be false for
 * a sensitive file, since a short secret can be found from a checksum by trying.
 */
export function differences(
  dest: string,
  { now, wanted }: Look,
  { content }: Draft,
  withChecksums: boolean,
): readonly string[] {
  if (content === undefined) return now === undefined ? [] : [`${dest} is to be removed with its key`];
  if (now === undefined) return [`${dest} doesn't exist`];
  const found: string[] = [];
  if (wanted.uid !== undefined && wanted.uid !== now.uid)
    found.push(`${dest} has UID ${now.uid} should be ${wanted.uid}`);
  if (wanted.gid !== undefined && wanted.gid !== now.gid)
    found.push(`${dest} has GID ${now.gid} should be ${wanted.gid}`);
  if (wanted.mode !== now.mode)
    found.push(`${dest} has mode ${octal(now.mode)} should be ${octal(wanted.mode)}`);
  if (now.content.equals(content)) return found;
  if (!withChecksums) found.push(`${dest} has other content than it should`);
  else found.push(`${dest} has md5sum ${hash('md5', now.content)} should be ${hash('md5', content)}`);
  return found;
}

/**
 * Why a file whose item is gone stays; undefined if confetd created it and nobody has changed it, so that it can be
 * removed, or if its item isn't gone.
 */
export function reasonToKeep({ state, resource }: Target, { now }: Look): string | undefined {
  if (now === undefined || !resource.absent) return undefined;
  // After a removal that was undone, or interrupted by a crash, the previous file is there.
  const begun = state.swap?.sha256 === NOTHING;
  if (!state.made && !begun) return 'it was there before confetd first wrote it';
  const known = [state.applied?.sha256, state.swap?.sha256].includes(sha256(now.content));
  return known || begun ? undefined : 'it was edited by hand';
}

/** Such as `0644`. */
export function octal(mode: number): string {
  return `0${mode.toString(8).padStart(3, '0')}`;
}
