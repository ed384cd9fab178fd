import { accessSync, chmodSync, constants, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import {
  type Directory,
  type DirectoryEntry,
  describeWriter,
  isTrusted,
  withEntry,
  writersOf,
} from '../../lib/fs/index.ts';
import { ConfetdError, messageOf, systemCode } from '../../lib/index.ts';
import type { Attributes } from './files.ts';

// Where a check reads a new file if it can't be staged, or if the check runs as root and another account could edit or
// exchange the staged file.

/** Maximum number of neighbors that a copy in a temporary directory gets. Each check creates and removes their links. */
const MAX_NEIGHBORS = 256;

/** Where and how to create the copy. It belongs to this process's user, and nobody else can write it. */
export interface CopyPlan {
  /** The temporary directory that was created for it; undefined if it takes the place of the staged file. */
  readonly temporary: string | undefined;
  readonly mode: number;
  /** The users and groups that could read the staged file, but whom the mode leaves out. */
  readonly uids: readonly number[];
  readonly gids: readonly number[];
}

/** For root. Returns undefined if a file with these attributes can be staged in `directory`, and is safe there from other accounts. */
export function planCopy(directory: string, { mode, uid = 0 }: Attributes): CopyPlan | undefined {
  return withEntry(`${directory}/.`, { follow: true }, (entry) => {
    const [writer] = writersOf(entry.directory);
    const uids = isTrusted(uid) ? [] : [uid];
    if (writer === undefined && !isReadOnly(entry)) {
      const isWritable = uids.length > 0 || (mode & 0o022) !== 0;
      return isWritable ? { temporary: undefined, mode: mode & 0o755, uids, gids: [] } : undefined;
    }
    const temporary = temporaryFor(
      entry,
      writer && `${describeWriter(writer)} can write to ${writer.directory}`,
    );
    const gate = closedAncestor(entry.directory)?.stats;
    if (gate === undefined || (mode & 0o004) === 0) return { temporary, mode: mode & 0o755, uids, gids: [] };
    // Only that directory keeps others from reading the file.
    const gids = (gate.mode & 0o010) === 0 ? [] : [gate.gid];
    return { temporary, mode: mode & 0o750, uids: [...uids, gate.uid], gids };
  });
}

/** For other accounts than root. Returns undefined if a file can be staged in `directory`. */
export function planOwnCopy(directory: string): CopyPlan | undefined {
  return withEntry(`${directory}/.`, { follow: true }, (entry) =>
    isReadOnly(entry) ? { temporary: temporaryFor(entry), mode: 0o600, uids: [], gids: [] } : undefined,
  );
}

function isReadOnly({ handle }: DirectoryEntry): boolean {
  try {
    accessSync(handle, constants.W_OK);
    return false;
  } catch (error) {
    return ['EROFS', 'EACCES'].includes(systemCode(error) ?? '');
  }
}

function temporaryFor(entry: DirectoryEntry, why = `${entry.path} is read-only`): string {
  try {
    return makeTemporary(entry);
  } catch (error) {
    throw new ConfetdError(
      'config',
      `${why}, so check_cmd needs a copy elsewhere, but ${messageOf(error)}: set TMPDIR or stage_dir to a directory that no other account can write to`,
    );
  }
}

/** Removes a copy that isn't in the place of the staged file, with its temporary directory. */
export function removeTemporary(copy: string): void {
  rmSync(dirname(copy), { recursive: true, force: true });
}

/** The nearest directory on the way that not everybody may enter. */
function closedAncestor(directory: Directory | undefined): Directory | undefined {
  if (directory === undefined || (directory.stats.mode & 0o001) === 0) return directory;
  return closedAncestor(directory.parent);
}

/** Creates a directory with links to the entries of another one, so that relative includes work. */
function makeTemporary({ path, handle }: DirectoryEntry): string {
  const neighbors = readdirSync(handle, { withFileTypes: true })
    .filter(({ name }) => !name.startsWith('.'))
    .sort((a, b) => Number(b.isDirectory()) - Number(a.isDirectory()))
    .slice(0, MAX_NEIGHBORS);
  let temporary: string;
  try {
    temporary = makeDirectoryIn(tmpdir());
  } catch {
    // A container with a read-only root file system has this one.
    temporary = makeDirectoryIn('/dev/shm');
  }
  // Names that aren't UTF-8 may be decoded alike.
  for (const name of new Set(neighbors.map((one) => one.name)))
    symlinkSync(join(path, name), join(temporary, name));
  // A check may drop its privileges.
  chmodSync(temporary, 0o711);
  return temporary;
}

function makeDirectoryIn(parent: string): string {
  return withEntry(`${parent}/.`, { follow: true }, ({ path, directory }) => {
    const [writer] = writersOf(directory);
    if (writer !== undefined) throw new Error(`${describeWriter(writer)} can replace files in ${path}`);
    return mkdtempSync(join(path, 'confetd-check-'));
  });
}
