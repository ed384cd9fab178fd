import { hash } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import { ConfetdError, messageOf, systemCode } from '../../lib/index.ts';
import type { Resource } from '../confdir/index.ts';
import type { FileRecord } from '../model/index.ts';
import type { Accounts } from './accounts.ts';
import { type Attributes, type FileNow, type RenderFiles, unlessMissing, withoutSetId } from './files.ts';

/** The current state of a destination, and the attributes that its resource wants. */
export interface Observed {
  /** The real path, with links resolved. */
  readonly path: string;
  /** Undefined if there is no file. */
  readonly file: FileNow | undefined;
  /** See {@link RenderFiles.version}. It was determined before the file was read. */
  readonly version: string;
  readonly wanted: Attributes;
  /** The wanted mode was chosen by {@link asPrivate}. */
  readonly isMadePrivate?: boolean;
  /** The owner and group of the resource that this host lacks, such as `owner "nginx"`. They are ignored. */
  readonly missingAccounts: readonly string[];
}

export interface ObserveDeps {
  readonly files: RenderFiles;
  readonly accounts: Accounts;
}

/** Reads a destination. If the resource says so, creates its directory first, unless `isReadOnly`. */
export async function observe(
  resource: Resource,
  { files, accounts }: ObserveDeps,
  isReadOnly: boolean,
): Promise<Observed> {
  const version = await files.version(resource.dest).catch((error: unknown) => {
    throw unreadable(resource, resource.dest, error);
  });
  const path = await realPath(resource, files, isReadOnly);
  const file = await files.read(path).catch((error: unknown) => {
    throw unreadable(resource, path, error);
  });
  const missingAccounts: string[] = [];
  const idOf = async (kind: 'owner' | 'group'): Promise<number | undefined> => {
    const name = resource[kind];
    if (name === undefined) return undefined;
    const id = await (kind === 'owner' ? accounts.user(name) : accounts.group(name));
    if (id === undefined) missingAccounts.push(`${kind} ${JSON.stringify(name)}`);
    return id;
  };
  const { mode, newMode = 0o644, uid = await idOf('owner'), gid = await idOf('group') } = resource;
  return {
    path,
    file,
    version,
    wanted: wantedAttributes({ mode, uid, gid }, file, newMode),
    missingAccounts,
  };
}

/** The file at a destination; undefined if there is none. Rejects if it can't be read. */
export async function readDestination(dest: string, files: RenderFiles): Promise<FileNow | undefined> {
  const path = await files.resolve(dest).catch(unlessMissing);
  return path === undefined ? undefined : files.read(path).catch(unlessMissing);
}

/** Like {@link readDestination}, but also undefined if the file can't be read, which doesn't show that there is none. */
export function tryReadDestination(dest: string, files: RenderFiles): Promise<FileNow | undefined> {
  return readDestination(dest, files).catch(() => undefined);
}

async function realPath(resource: Resource, files: RenderFiles, isReadOnly: boolean): Promise<string> {
  const { dest } = resource;
  try {
    return await files.resolve(dest);
  } catch (error) {
    if (systemCode(error) !== 'ENOENT') throw unreadable(resource, dest, error);
    // A file that is no longer wanted has gone with its directory.
    if (resource.absent) return dest;
    // If dest is a link, the missing directory is that of the file it points to.
    const directory = (error as NodeJS.ErrnoException).path ?? dirname(dest);
    if (!resource.createDestDirs) {
      throw new ConfetdError(
        'config',
        `the directory ${directory} of dest ${dest} doesn't exist: make it, or write create_dest_dirs = true`,
      );
    }
    if (isReadOnly) return dest;
    await files.makeDirectory(directory, 0o755);
    return files.resolve(dest);
  }
}

/** Whether an error says that the file system hangs or is broken. */
export function isDiskFault(error: unknown): boolean {
  return ['ETIMEDOUT', 'EIO', 'ESTALE'].includes(systemCode(error) ?? '');
}

/** Adds the position in conf.d to an error of a destination, such as a loop of links or a missing permission. */
function unreadable({ dest, position }: Resource, path: string, error: unknown): unknown {
  // A file system that hangs or is broken has nothing to do with conf.d.
  if (isDiskFault(error)) return error;
  const code = systemCode(error);
  // A resource from the command line has no line.
  const place = position.line === 0 ? dest : `${position.file}:${position.line}: dest ${dest}`;
  if (code !== 'EISDIR') return new ConfetdError('config', `${place}: ${messageOf(error)}`, { cause: error });
  return new ConfetdError(
    'config',
    `${place}${path === dest ? '' : ` (${path})`} is not a regular file but a directory, a device, a pipe or a socket: name a file`,
  );
}

/** Unset attributes stay as they are; a new file gets `newMode` and the owner of the process. */
function wantedAttributes(
  { mode, uid, gid }: Pick<Resource, 'mode' | 'uid' | 'gid'>,
  file: FileNow | undefined,
  newMode: number,
): Attributes {
  // Otherwise, whoever creates the file first would get its secrets, and could edit it.
  if (file?.mayBePlanted === true && uid !== file.uid)
    return { mode: mode ?? file.mode & 0o644, uid: uid ?? 0, gid: gid ?? 0 };
  const ids = { uid: uid ?? file?.uid, gid: gid ?? file?.gid };
  if (mode !== undefined || file === undefined) return { mode: mode ?? newMode, ...ids };
  return { mode: ids.uid === file.uid && ids.gid === file.gid ? file.mode : withoutSetId(file.mode), ...ids };
}

/** Wants a mode that admits only the owner, and for reading the Unix group if the resource names one that exists. */
export function asPrivate(observed: Observed, { group, gid }: Resource): Observed {
  const { wanted, missingAccounts } = observed;
  const hasGroup = (group ?? gid) !== undefined && !missingAccounts.some((one) => one.startsWith('group '));
  const mode = wanted.mode & (hasGroup ? 0o750 : 0o700);
  return { ...observed, wanted: { ...wanted, mode }, isMadePrivate: true };
}

/**
 * How the file differs from what is wanted, in confd's words; empty if it doesn't. `content` is undefined if there
 * should be no file. `withChecksums` must be false for a sensitive file, since a short secret can be found from a
 * checksum by trying.
 */
export function differences(
  dest: string,
  { file, wanted }: Observed,
  content: Buffer | undefined,
  withChecksums: boolean,
): readonly string[] {
  if (content === undefined) return file === undefined ? [] : [`${dest} is to be removed with its key`];
  if (file === undefined) return [`${dest} doesn't exist`];
  const found: string[] = [];
  if (wanted.uid !== undefined && wanted.uid !== file.uid)
    found.push(`${dest} has UID ${file.uid} should be ${wanted.uid}`);
  if (wanted.gid !== undefined && wanted.gid !== file.gid)
    found.push(`${dest} has GID ${file.gid} should be ${wanted.gid}`);
  if (wanted.mode !== file.mode)
    found.push(`${dest} has mode ${octal(file.mode)} should be ${octal(wanted.mode)}`);
  if (file.content.equals(content)) return found;
  if (!withChecksums) found.push(`${dest} has other content than it should`);
  else found.push(`${dest} has md5sum ${hash('md5', file.content)} should be ${hash('md5', content)}`);
  return found;
}

/** Why a file stays although its item is gone; undefined if it is no link, and has the content that was last applied. */
export async function reasonToKeep(
  dest: string,
  { applied }: FileRecord,
  { path, file }: Observed,
  files: RenderFiles,
): Promise<string | undefined> {
  if (file === undefined) return undefined;
  // Without its target, the link would lead nowhere, and nginx rejects a configuration that includes such a link.
  if (path !== dest && path !== join(await files.resolve(dirname(dest)), basename(dest)))
    return 'it is a symbolic link';
  if (applied === undefined) return 'confetd has no record of having written it';
  return applied.sha256 === sha256(file.content) ? undefined : 'it was edited by hand';
}

/** The digest of a content, in hexadecimal; '' if there is no file. */
export function sha256(content: Buffer | undefined): string {
  return content === undefined ? '' : hash('sha256', content);
}

/** Identifies the content, mode and owner of a file. */
export function fingerprintOf(file: Omit<FileNow, 'changedAtMs' | 'modifiedAtMs'> | undefined): string {
  return file === undefined ? '' : [sha256(file.content), file.mode, file.uid, file.gid].join(':');
}

/** Such as `0644`. */
export function octal(mode: number): string {
  return `0${mode.toString(8).padStart(3, '0')}`;
}
