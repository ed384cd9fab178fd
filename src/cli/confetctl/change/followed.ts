// Finds the writes by hand that a list sync would undo. For example, while `apply --follow` keeps `/web/` equal to a
// script's list, it puts `/web/a` back after `del /web/a`, and with `--prune` it deletes `/web/x` after `put /web/x`.

import {
  type FleetApi,
  isListSyncLease,
  type ListSync,
  listFollowed,
  readListSyncKeys,
} from '../../../fleet/index.ts';
import { undefinedFor } from '../../../lib/index.ts';
import { byteText, goQuote, printableLine } from '../../../lib/text/index.ts';
import type { KeyValue } from '../../../proto/generated/etcd_kv.ts';
import { abbreviateList } from '../../progress.ts';
import { isUnder } from '../keys/bulk.ts';
import type { PlannedChange, PlannedPut } from '../wait/change.ts';

export interface UndoneWrites {
  readonly listSync: ListSync;
  readonly keys: readonly string[];
}

/** Empty if the user may not read the list syncs' records. */
export async function findUndone(
  api: Pick<FleetApi, 'range'>,
  { puts, readPrevious }: PlannedChange,
): Promise<readonly UndoneWrites[]> {
  const records = await readListSyncKeys(api).catch(undefinedFor('permission_denied'));
  const working = listFollowed(records ?? []).filter(({ isClaimed, isStale }) => isClaimed && !isStale);
  if (working.length === 0) return [];
  const previous = await readPrevious(0).catch(undefinedFor('permission_denied'));
  const before = new Map(previous?.map((pair) => [byteText(pair.key), pair]));
  const after = new Map(puts.map((put) => [byteText(put.key), put]));
  const changed = [...new Set([...before.keys(), ...after.keys()])];
  return working.flatMap(({ listSync }) => {
    const keys = changed.filter(
      (key) => isUnder(listSync.prefix, key) && isUndone(listSync, before.get(key), after.get(key)),
    );
    return keys.length === 0 ? [] : { listSync, keys };
  });
}

/**
 * Judges the write of one key below a list sync's prefix: `pair` is the key as it exists, and `put` is undefined if it
 * is deleted. The list itself isn't known here, so any key that the list sync owns may be on it.
 */
function isUndone(
  { prefix, prunes }: ListSync,
  pair: KeyValue | undefined,
  put: PlannedPut | undefined,
): boolean {
  const owns = isListSyncLease(prefix);
  const mayBeListed = pair !== undefined && owns(pair.lease);
  // A listed key is created again.
  if (put === undefined) return mayBeListed;
  // A key with somebody else's lease, such as that of `register`, is left alone.
  const lease = (put.ignoreLease ? pair?.lease : put.lease) ?? 0n;
  if (put.hasNewLease || !owns(lease)) return false;
  // A listed key gets the list's value back.
  if (mayBeListed) return !put.ignoreValue && !put.value.equals(pair.value);
  // Any other key is deleted, but only with --prune.
  return prunes;
}

export function describeUndone({ listSync: { prefix, by, prunes }, keys }: UndoneWrites): string {
  const names = abbreviateList(keys.map((key) => goQuote(key)));
  const condition = prunes ? '' : ', if the source lists the key';
  return printableLine(
    `${prefix} follows a source, and its list sync, ${by}, undoes a change of ${names} within seconds${condition}: change the source instead, or stop the list sync first`,
  );
}
