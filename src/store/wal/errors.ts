import { ConfetdError, messageOf } from '../../lib/index.ts';

/** What to do about a log that is damaged or lost, the best remedy first. */
export const LOST_LOG_ADVICE =
  'If other members are healthy, remove this member from its cluster and add it again with an empty --data-dir. ' +
  "Otherwise restore a snapshot. The last resort is the member's database, which may lack the last writes: " +
  '`confetctl snapshot restore DATA-DIRECTORY --skip-hash-check --data-dir NEW-DIRECTORY`';

/**
 * For a record that is missing or was damaged after it was written: truncating the log there would lose acknowledged
 * entries.
 */
export function corruptError(path: string, offset: number, description: string): ConfetdError {
  return new ConfetdError(
    'wal_corrupt',
    `${path}: bad record at byte ${offset}: ${description}; the entries from there on can't be trusted, and nothing was ` +
      `changed. ${LOST_LOG_ADVICE}`,
  );
}

/** For a failed write or sync of the log, after which the contents of the disk are unknown. */
export function writeError(path: string, cause: unknown): ConfetdError {
  return new ConfetdError(
    'disk',
    `${path}: writing the log failed (${messageOf(cause)}), and what reached the disk is unknown: check the disk ` +
      'that holds the data directory, then start confetd again',
    { cause },
  );
}

/** For entries that couldn't be read back; an error that already explains this is returned unchanged. */
export function readError(path: string, cause: unknown): ConfetdError {
  if (cause instanceof ConfetdError) return cause;
  return new ConfetdError(
    'disk',
    `${path}: reading the log failed (${messageOf(cause)}): check the disk that holds the data directory, then start ` +
      'confetd again',
    { cause },
  );
}

export function closedError(directory: string): ConfetdError {
  return new ConfetdError('cancelled', `the log in ${directory} was closed`);
}
