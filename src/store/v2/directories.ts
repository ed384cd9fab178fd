import type { ByteString } from '../../lib/index.js';
import { StoredDirectory } from '../../proto/generated/store.js';
import type { RowAccess, RowReads } from '../mvcc/index.js';

export function getDirectory(rows: Pick<RowReads, 'get'>, path: ByteString): StoredDirectory | undefined {
  const row = rows.get(path);
  return row === undefined ? undefined : StoredDirectory.decode(row);
}

export function putDirectory(
  rows: Pick<RowAccess, 'put'>,
  path: ByteString,
  directory: StoredDirectory,
): void {
  rows.put(path, StoredDirectory.encode(directory).finish());
}
