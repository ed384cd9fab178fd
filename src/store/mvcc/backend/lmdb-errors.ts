import { ConfetdError, messageOf, systemCode } from '../../../lib/index.js';
import { DamagedStateError } from './backend.js';

const EIO = 5;
const ENOSPC = 28;
const EDQUOT = 122;
const MDB_MAP_FULL = -30_792;
/** Start of the range of LMDB's own error numbers; all others are system errors. */
const MDB_FIRST_ERROR = -30_799;
const MDB_LAST_ERROR = -30_779;

/**
 * Whether a batch that left no visible effect failed for lack of disk space. A page that could not be written fails the
 * transaction before its meta page is written; tests on full file systems show that the environment remains usable.
 * After a partial write LMDB reports EIO; for an EIO from the system it also names the page that it was writing.
 */
export function isDiskFullError(cause: unknown): boolean {
  const code = errorNumber(cause);
  if (code === EIO) return !messageOf(cause).includes('Attempting to write page');
  return code === ENOSPC || code === EDQUOT || code === MDB_MAP_FULL;
}

export function diskFullMessage(cause: unknown): string {
  return errorNumber(cause) === EIO ? 'No space left on device: a write was cut short' : messageOf(cause);
}

/** LMDB's errors have a numeric code, either a system errno or its own. */
function errorNumber(error: unknown): number | undefined {
  return error instanceof Error && 'code' in error && typeof error.code === 'number' ? error.code : undefined;
}

/** Explains why a database can't be opened, and what to do. */
export function openError(directory: string, error: unknown): ConfetdError {
  const code = errorNumber(error) ?? 0;
  if (code >= MDB_FIRST_ERROR && code <= MDB_LAST_ERROR && code !== MDB_MAP_FULL) {
    return damagedDatabaseError(directory, messageOf(error), error);
  }
  if (systemCode(error) === 'EEXIST') {
    return new ConfetdError(
      'data_dir',
      `${directory} is a file, so this is an etcd data directory: stop etcd and create a member from the file with \`confetctl snapshot restore ${directory} --skip-hash-check --data-dir NEW-DIRECTORY\``,
      { cause: error },
    );
  }
  return new ConfetdError(
    'data_dir',
    `can't open the database in ${directory}: ${messageOf(error)}; check its owner, mode and free space`,
    { cause: error },
  );
}

export function damagedDatabaseError(directory: string, reason: string, cause?: unknown): DamagedStateError {
  return new DamagedStateError(
    `the database in ${directory} is damaged (${reason}). Check the disk. If other members are running, replace this one: \`confetctl member remove\` and \`confetctl member add --auto-promote\` at another member, then start here with an empty --data-dir and --initial-cluster-state existing. Otherwise restore a backup with \`confetctl snapshot restore\``,
    cause,
  );
}

/** The usual cause is a directory that was copied while its daemon was writing. */
export function truncatedDatabaseError(directory: string, reason: string): DamagedStateError {
  return new DamagedStateError(
    `the database in ${directory} is damaged (${reason}): it was probably copied while confetd was running. To back up a running member, use \`confetctl snapshot save\`, or copy its data directory while it is stopped. If other members are running, remove this one from the cluster and add it again with an empty directory`,
  );
}
