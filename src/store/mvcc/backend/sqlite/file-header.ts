/*
 * Finds the faults in the database's header that SQLite doesn't report as damage.
 *
 * SQLite applies any valid write-ahead log to the database beside it. If the two were copied at different moments, the
 * result is a state that never existed, although each of its rows is intact. So each batch stores two numbers in the
 * database's header, on page 1:
 *
 *   user_version     the number of the batch
 *   application_id   the number of the last batch before the present write-ahead log
 *
 * A checkpoint only copies durable batches, and the log is only emptied once the copy is durable. So after any crash, the
 * number in the database file lies between the two numbers in the log. A release that doesn't write them keeps that true.
 *
 * The files are read without SQLite, which would merge them when it closes the database. Their format is described in
 * https://sqlite.org/fileformat.html.
 */
import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import { defer } from '../../../../lib/index.ts';
import type { Connection } from './driver.ts';
import { CorruptionError } from './errors.ts';

const WRITE_VERSION_AT = 18;
const MAX_WRITE_VERSION = 2;
const SCHEMA_FORMAT_AT = 47;
const MAX_SCHEMA_FORMAT = 4;
const USER_VERSION_AT = 60;
const APPLICATION_ID_AT = 68;
/** The part of the header that has these fields. */
const HEADER_BYTES = APPLICATION_ID_AT + 4;
const LOG_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;
/** Says that the checksums read words as little-endian, like every processor on which confetd runs. */
const LOG_MAGIC = 0x377f0682;
const MAX_PAGE_BYTES = 65_536;

/** Numbers the batch in the open transaction. The numbers wrap around at 32 bits. */
export function numberBatch(connection: Connection, isLogEmpty: boolean): void {
  const last = connection.prepare<{ user_version: number }>('PRAGMA user_version').get()?.user_version ?? 0;
  if (isLogEmpty) connection.exec(`PRAGMA application_id = ${last}`);
  connection.exec(`PRAGMA user_version = ${(last + 1) | 0}`);
}

/**
 * Checks the format of the database at `path`, and that the write-ahead log continues it. This process must not have the
 * database open.
 * @throws {@link CorruptionError}
 */
export function checkHeader(path: string): void {
  const header = Buffer.alloc(HEADER_BYTES);
  withFile(path, (file) => readSync(file, header));
  const logged = withFile(`${path}-wal`, lastCommittedHeader);
  const latest = logged ?? header;
  // SQLite would take the file for one of a later version of itself, which it may not write or read.
  if (
    latest.readUInt8(WRITE_VERSION_AT) > MAX_WRITE_VERSION ||
    latest.readUInt8(SCHEMA_FORMAT_AT) > MAX_SCHEMA_FORMAT
  )
    throw new CorruptionError('its header names an unknown format');
  if (logged === undefined) return;
  const sinceLogBegan = (bytes: Buffer) =>
    (bytes.readInt32BE(USER_VERSION_AT) - logged.readInt32BE(APPLICATION_ID_AT)) >>> 0;
  if (sinceLogBegan(header) > sinceLogBegan(logged))
    throw new CorruptionError('the file and its -wal file are from different moments');
}

/** The database's header as of the last commit in a write-ahead log; undefined if no commit has changed it. */
function lastCommittedHeader(file: number): Buffer | undefined {
  const header = Buffer.alloc(LOG_HEADER_BYTES);
  readSync(file, header);
  const pageBytes = header.readUInt32BE(8);
  if (header.readUInt32BE(0) !== LOG_MAGIC || pageBytes > MAX_PAGE_BYTES) return undefined;
  // Each checksum continues the previous one, so a frame that is torn, or left from an earlier log, ends the log.
  const checksum = new Int32Array(2);
  const isChecksumAt = (bytes: Buffer, at: number) =>
    bytes.readInt32BE(at) === checksum[0] && bytes.readInt32BE(at + 4) === checksum[1];
  addToChecksum(checksum, header.subarray(0, 24));
  if (!isChecksumAt(header, 24)) return undefined;
  const frame = Buffer.alloc(FRAME_HEADER_BYTES + pageBytes);
  const [start, page] = [frame.subarray(0, 8), frame.subarray(FRAME_HEADER_BYTES)];
  let written: Buffer | undefined;
  let committed: Buffer | undefined;
  while (readSync(file, frame) === frame.length) {
    addToChecksum(checksum, start);
    addToChecksum(checksum, page);
    if (!isChecksumAt(frame, 16)) break;
    const [pageNumber, isCommit] = [start.readUInt32BE(0), start.readUInt32BE(4) !== 0];
    if (pageNumber === 1) written = Buffer.from(page.subarray(0, HEADER_BYTES));
    if (isCommit) committed = written;
  }
  return committed;
}

function addToChecksum(checksum: Int32Array, bytes: Buffer): void {
  const words = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.length >> 2);
  let [first, second] = [checksum[0] as number, checksum[1] as number];
  for (let at = 0; at < words.length; at += 2) {
    first = (first + (words[at] as number) + second) | 0;
    second = (second + (words[at + 1] as number) + first) | 0;
  }
  checksum.set([first, second]);
}

/** Returns undefined if the file doesn't exist. */
function withFile<Result>(path: string, read: (file: number) => Result): Result | undefined {
  if (!existsSync(path)) return undefined;
  const file = openSync(path, 'r');
  using _ = defer(() => closeSync(file));
  return read(file);
}
