import type { ByteString } from '../../../lib/index.ts';
import { decodeRecord } from '../record.ts';
import type { KeyValue } from '../types.ts';
import { recordAt, type VersionTables } from '../versions.ts';

/** A key's key-value pair at a revision. `newest` is the revision of the store or of the open transaction. */
export function keyValueAt(
  rows: VersionTables,
  key: ByteString,
  revision: number,
  newest: number,
): KeyValue | undefined {
  const record = revision >= newest ? rows.get('latest', key) : recordAt(rows, key, revision);
  return record && decodeRecord(key, record);
}
