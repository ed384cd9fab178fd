import { createHash } from 'node:crypto';
import { dirname } from 'node:path';
import { ConfetdError, codeOf, messageOf, systemCode } from '../../lib/index.ts';
import { type Disk, type ReadOnlyDisk, type ReadOnlyFile, writeFile } from '../../lib/io/index.ts';
import { BoltReader } from './bbolt/reader.ts';

const DIGEST_BYTES = 32;
/**
 * Database pages and disk sectors are multiples of this size, so the remainder shows whether a digest follows the
 * database.
 */
const SECTOR_BYTES = 512;
const READ_BYTES = 1024 * 1024;

/** An open snapshot file. */
export interface SnapshotFile {
  readonly database: BoltReader;
  close(): Promise<void>;
}

/**
 * Opens a snapshot, or a database copied from an etcd data directory. Such a copy has no digest, so it is rejected if
 * `digest` is 'required'. With 'ignored', even a mismatching digest is accepted.
 *
 * @throws `data_loss`, `not_found` or `disk`; the message names the file.
 */
export async function openSnapshot(
  disk: Pick<ReadOnlyDisk, 'open'>,
  path: string,
  digest: 'required' | 'optional' | 'ignored',
): Promise<SnapshotFile> {
  const file = await disk.open(path, 'read').catch((error: unknown) => {
    const reason = systemCode(error) === 'ENOENT' ? 'there is no such file' : messageOf(error);
    throw new ConfetdError('not_found', `${path}: ${reason}`);
  });
  try {
    const size = await file.size();
    const hasDigest = size % SECTOR_BYTES === DIGEST_BYTES;
    const bytes = hasDigest ? size - DIGEST_BYTES : size;
    if (hasDigest && digest !== 'ignored') await checkDigest(file, bytes);
    if (!hasDigest && digest === 'required') {
      throw new ConfetdError(
        'data_loss',
        'it has no SHA-256 at its end: it is truncated, or was copied from a data directory; in the latter case add --skip-hash-check',
      );
    }
    return { database: await BoltReader.open(file, bytes), close: () => file.close() };
  } catch (error) {
    await file.close();
    throw fileError(path, error);
  }
}

/** Prefixes an error's message with the path. An error without a code becomes `disk`. */
export function fileError(path: string, error: unknown): ConfetdError {
  const code = codeOf(error) ?? 'disk';
  return new ConfetdError(code, `${path}: ${messageOf(error)}`, { cause: error });
}

async function checkDigest(file: ReadOnlyFile, bytes: number): Promise<void> {
  const hash = createHash('sha256');
  for (let at = 0; at < bytes; at += READ_BYTES) {
    hash.update(await file.read(at, Math.min(READ_BYTES, bytes - at)));
  }
  if (hash.digest().equals(await file.read(bytes, DIGEST_BYTES))) return;
  throw new ConfetdError(
    'data_loss',
    "its SHA-256 doesn't match the one at its end: the file is damaged; take another snapshot",
  );
}

/**
 * Passes on the chunks of a snapshot that can't be read again afterwards, as in a pipe.
 *
 * @throws `data_loss` after the last chunk, unless they end with the SHA-256 of the rest.
 */
export async function* verifiedChunks(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const hash = createHash('sha256');
  let tail = Buffer.alloc(0);
  for await (const chunk of chunks) {
    const unhashed = Buffer.concat([tail, chunk]);
    hash.update(unhashed.subarray(0, -DIGEST_BYTES));
    tail = unhashed.subarray(-DIGEST_BYTES);
    yield chunk;
  }
  if (!hash.digest().equals(tail))
    throw new ConfetdError(
      'data_loss',
      "the snapshot doesn't match its SHA-256: discard the output, and take another",
    );
}

/**
 * Writes a snapshot to a file, which gets its final name only when it is complete and durable. A `local` snapshot isn't
 * verified, because its digest has just been computed from the same bytes.
 *
 * @throws `data_loss` if a `remote` snapshot is corrupt or truncated, and `disk` if the file can't be written.
 */
export async function saveSnapshot(
  disk: Disk,
  path: string,
  chunks: AsyncIterable<Buffer>,
  source: 'local' | 'remote',
): Promise<void> {
  const part = `${path}.part`;
  try {
    await disk.remove(part);
    await writeFile(disk, part, chunks);
    if (source === 'remote') await (await openSnapshot(disk, part, 'required')).close();
    await disk.rename(part, path);
    await disk.syncDirectory(dirname(path));
  } catch (error) {
    await disk.remove(part);
    throw error instanceof ConfetdError ? error : fileError(path, error);
  }
}
