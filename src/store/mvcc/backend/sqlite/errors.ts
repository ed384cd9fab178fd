import { ConfetdError, messageOf, originalError, systemCode } from '../../../../lib/index.ts';
import { DamagedStateError } from '../backend.ts';

/** Result codes, from https://sqlite.org/rescode.html. The low byte of an extended code is its primary code. */
export const ResultCode = {
  /** Another process has a lock on the file. */
  BUSY: 5,
  CORRUPT: 11,
  FULL: 13,
  NOTADB: 26,
  /** The file ends within a page. */
  IOERR_SHORT_READ: 522,
  IOERR_WRITE: 778,
} as const;

/** An error with a result code, in the form in which the bindings throw it. */
export class SqliteError extends Error {
  readonly errcode: number | undefined;

  constructor(message: string, errcode: number | undefined) {
    super(message);
    this.errcode = errcode;
  }
}

/** Damage that our own checks have found. Callers treat it like the damage that SQLite finds. */
export class CorruptionError extends SqliteError {
  constructor(message: string) {
    super(message, ResultCode.CORRUPT);
  }
}

/** The extended result code of an error; undefined if the error isn't SQLite's. */
export function resultCode(thrown: unknown): number | undefined {
  const error = originalError(thrown);
  return error instanceof Error && 'errcode' in error && typeof error.errcode === 'number'
    ? error.errcode
    : undefined;
}

export function isCorruption(error: unknown): boolean {
  const code = resultCode(error) ?? 0;
  const primary = code & 0xff;
  return (
    primary === ResultCode.CORRUPT || primary === ResultCode.NOTADB || code === ResultCode.IOERR_SHORT_READ
  );
}

/** What the result code `FULL` means. */
export const OUT_OF_SPACE = 'No space left on device, or in the disk quota';

/** Explains why a database that was in use can't be used any more, and what to do. */
export function failureError(directory: string, cause: unknown): ConfetdError {
  if (isCorruption(cause)) return damagedError(directory, cause, 'Check the disk');
  return new ConfetdError(
    'disk',
    `the database in ${directory} has failed: ${messageOf(cause)}; check the disk and the free memory, then start again`,
    { cause },
  );
}

/** Explains why a database can't be opened, and what to do. */
export function openError(directory: string, cause: unknown): ConfetdError {
  if (cause instanceof ConfetdError) return cause;
  if (isCorruption(cause)) {
    return damagedError(
      directory,
      cause,
      'Check the disk, unless the directory was copied while confetd was running: only `confetctl snapshot save` backs up a running member',
    );
  }
  if (resultCode(cause) === ResultCode.BUSY) {
    return new ConfetdError(
      'unavailable',
      `another process has opened the database in ${directory}, such as sqlite3 or a second confetd: end that process, and start again`,
      { cause },
    );
  }
  const reason = resultCode(cause) === ResultCode.FULL ? OUT_OF_SPACE : messageOf(cause);
  return new ConfetdError(
    'data_dir',
    systemCode(cause) === 'EEXIST'
      ? `${directory} is a file, so this is an etcd data directory: stop etcd and create a member from the file with \`confetctl snapshot restore ${directory} --skip-hash-check --data-dir NEW-DIRECTORY\``
      : `can't open the database in ${directory}: ${reason}; check its owner, mode and free space`,
    { cause },
  );
}

function damagedError(directory: string, cause: unknown, advice: string): DamagedStateError {
  return new DamagedStateError(
    `the database in ${directory} is damaged (${messageOf(cause)}). ${advice}. If other members are running, replace this one: \`confetctl member remove\` and \`confetctl member add --auto-promote\` at another member, then start here with an empty --data-dir and --initial-cluster-state existing. Otherwise restore a backup with \`confetctl snapshot restore\``,
    cause,
  );
}
