import type { ByteString } from '../base/bytes.js';
import { StoredDirectory } from '../proto/generated/store.js';
import type { RowAccess, RowReads } from '../store/table-access.js';

/** A directory that was created through the v2 API, possibly because something was written below it. */
export interface DirectoryRow {
  /** The revision that created it. */
  readonly created: number;
  /** 0n if it doesn't expire. */
  readonly lease: bigint;
}

export function getDirectory(rows: Pick<RowReads, 'get'>, path: ByteString): DirectoryRow | undefined {
  const row = rows.get(path);
  return row === undefined ? undefined : StoredDirectory.decode(row);
}

export function putDirectory(rows: Pick<RowAccess, 'put'>, path: ByteString, directory: DirectoryRow): void {
  rows.put(path, StoredDirectory.encode(directory).finish());
}
