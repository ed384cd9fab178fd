// What `apply` without --prune does about the keys that aren't in the file.

import type { Client } from '../../../../../client/index.js';
import { codeOf, mapConcurrently, messageOf } from '../../../../../lib/index.js';
import { byteText, plural, truncatedList } from '../../../../../lib/text/index.js';
import { enclosingItems, type KeysAndLists } from '../../../../../render/backends/index.js';
import { failure } from '../../../../exit-error.js';
import { isUnder, rangesUnder, readRanges, type TransactionLimits } from '../../../keys/bulk.js';
import { type Plan, readInBatches } from '../../../keys/plan.js';
import { explainLimit } from '../../../keys/write.js';
import { commonPrefixes } from './undo.js';

const CONCURRENT_READS = 8;

/**
 * Adds the deletions after which the file's lists have nothing but its items: of the items that are numbered
 * consecutively after a list's end, and of the fields that an item has lost. Leased keys stay.
 */
export async function replaceLists(
  client: Pick<Client, 'txn'>,
  { keys, lists }: KeysAndLists,
  plan: Plan,
  limits: TransactionLimits,
): Promise<Plan> {
  const ranges = [...lists.keys()].flatMap(rangesUnder);
  const { pairs, revision } = await readInBatches(client, ranges, limits, plan.revision).catch(
    (error: unknown) => {
      if (codeOf(error) !== 'permission_denied') throw explainLimit(error);
      const names = truncatedList([...lists.keys()], 3);
      throw failure(`${messageOf(error)}: to replace a list, let this user read all keys in it (${names})`);
    },
  );
  const stored = new Map(pairs.map((pair) => [byteText(pair.key), pair]));
  const items = new Set([...stored.keys()].flatMap(enclosingItems).map(({ list, index }) => list + index));
  const ends = new Map<string, number>();
  for (const [list, length] of lists) {
    let end = length;
    while (items.has(list + end)) end++;
    ends.set(list, end);
  }
  const isInList = (key: string) =>
    enclosingItems(key).some(({ list, index }) => index < (ends.get(list) ?? 0));
  const deletions = [...stored]
    .filter(([key, { lease }]) => lease === 0n && !keys.has(key) && isInList(key))
    .map(([, before]) => ({ key: before.key, before, value: undefined }));
  return { ...plan, changes: [...plan.changes, ...deletions], revision, lists: ranges };
}

/** The end of the summary, which counts what only --prune would delete from the directories that the file fills. */
export async function otherKeysText(
  client: Pick<Client, 'range'>,
  file: KeysAndLists,
  { changes, revision }: Plan,
  prefix: string,
): Promise<string> {
  const changed = new Set(changes.map(({ key }) => byteText(key)));
  const directories = filledDirectories(file).map((path) => (isUnder(prefix, path) ? path : prefix));
  const counts = await mapConcurrently(directories, CONCURRENT_READS, async (directory) => {
    // The user may have permission for the file's keys only. With `keysOnly`, etcd 3.7 would leave out the leases.
    const found = await readRanges(client, rangesUnder(directory), revision).catch(() => undefined);
    const unleased = found?.pairs.filter(({ lease }) => lease === 0n).map(({ key }) => byteText(key)) ?? [];
    return unleased.filter((key) => !file.keys.has(key) && !changed.has(key)).length;
  });
  const total = counts.reduce((sum, count) => sum + count, 0);
  const names = truncatedList(
    directories.filter((_, at) => counts[at] !== 0),
    3,
  );
  return total === 0 ? '' : `; ${plural(total, 'other key')} left in ${names}, which --prune would delete`;
}

/** The outermost directories in which the file has a value, a list or several entries, except `/`, which all files share. */
function filledDirectories({ keys, lists }: KeysAndLists): string[] {
  const parents = [...keys.keys(), ...lists.keys()].map((path) => path.replace(/[^/]*\/?$/, ''));
  return commonPrefixes([...parents, ...lists.keys()].filter((path) => path.length > 1)).sort();
}
