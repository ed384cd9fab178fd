import type { ByteString } from '../../../lib/index.js';
import { pastKey } from '../keys.js';
import { decodeRecord, modRevisionOf, visibleAt } from '../record.js';
import type { TableAccess } from '../table-access.js';
import type { KeyValue } from '../types.js';

/** A key's key-value pair at a revision. `newest` is the revision of the store or of the open transaction. */
export function keyValueAt(
  rows: TableAccess,
  key: ByteString,
  revision: number,
  newest: number,
): KeyValue | undefined {
  const latest = rows.get('latest', key);
  if (latest !== undefined && modRevisionOf(latest) <= revision) return decodeRecord(key, latest);
  if (revision >= newest) return undefined;
  const start = pastKey(key, 0);
  const end = pastKey(key, revision + 1);
  const [row] = rows.range('past', { start, end, limit: 1, reverse: true });
  return row !== undefined && visibleAt(row.value, revision) ? decodeRecord(key, row.value) : undefined;
}

/** The record of the version of a key that a revision created; undefined if it was compacted. */
export function recordAt(
  rows: Pick<TableAccess, 'get'>,
  key: ByteString,
  revision: number,
): Buffer | undefined {
  const latest = rows.get('latest', key);
  if (latest !== undefined && modRevisionOf(latest) === revision) return latest;
  return rows.get('past', pastKey(key, revision));
}
