import { enclosingItems, type KeysAndLists } from '../../../../../backends/index.ts';
import type { Client } from '../../../../../client/index.ts';
import { codeOf, messageOf } from '../../../../../lib/index.ts';
import { bytesOf, byteText, truncatedList } from '../../../../../lib/text/index.ts';
import { failure } from '../../../../exit-error.ts';
import type { TransactionLimits } from '../../../keys/bulk.ts';
import { type Plan, readInBatches } from '../../../keys/plan.ts';
import { explainLimit } from '../../../keys/write.ts';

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
  // The name of an item begins with a digit, and the colon follows the digits.
  const ranges = [...lists.keys()].map((list) => ({
    key: bytesOf(`${list}0`),
    rangeEnd: bytesOf(`${list}:`),
  }));
  const listings = ranges.map((range) => ({ ...range, keysOnly: true }));
  const { pairs, revision } = await readInBatches(client, listings, limits, plan.revision).catch(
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
  const dropped = [...stored]
    .filter(([key, { lease }]) => lease === 0n && !keys.has(key) && isInList(key))
    .map(([, { key }]) => ({ key }));
  // Without its value, a key has no lease in etcd 3.7.
  const deletions = (await readInBatches(client, dropped, limits, revision)).pairs
    .filter(({ lease }) => lease === 0n)
    .map((before) => ({ key: before.key, before, value: undefined }));
  return { ...plan, changes: [...plan.changes, ...deletions], revision, lists: ranges };
}
