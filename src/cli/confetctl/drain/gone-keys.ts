// Tells a repeated drain from a misspelled key, by what the key held before it was deleted or expired.

import { messageOf } from '../../../lib/index.ts';
import { addressesInValue, byteText, goQuote, printableLine } from '../../../lib/text/index.ts';
import { ChangesRequest, type KeyChange } from '../../../proto/generated/history.ts';
import { abbreviateList } from '../../progress.ts';
import type { RangeSelector } from '../invocation/arguments.ts';
import type { Invocation } from '../invocation/command.ts';
import { keysBelowHint } from '../keys/neighbours.ts';
import { readHistory } from '../keys/read-history.ts';
import type { RequestedChange } from '../wait/change.ts';

/** How many changes of a range are searched. */
const MAX_CHANGES = 10_000;

/** What the history says about the deletions of a change that have found no key. */
export interface GoneKeys {
  /** The keys that last held addresses of the drain, and those addresses. */
  readonly keys: readonly Buffer[];
  readonly addresses: readonly string[];
  /** One sentence for each deletion that has no such key. */
  readonly unverified: readonly string[];
}

/** Prints a note for each key that is already gone, and last held one of the addresses. */
export async function examineGoneKeys(
  invocation: Invocation,
  { unmatched = [], revision }: RequestedChange,
  addresses: readonly string[],
): Promise<GoneKeys> {
  const holders: Holder[] = [];
  const unverified: string[] = [];
  for (const range of unmatched) {
    const found = await findHolders(invocation, range, revision, addresses).catch(
      (error: unknown) => `its history can't be read: ${messageOf(error)}`,
    );
    if (typeof found !== 'string') holders.push(...found);
    else
      unverified.push(
        `the drain of ${abbreviateList(addresses)} is unverified, because there is no key to delete at ${goQuote(byteText(range.key))}${await keysBelowHint(await invocation.client(), range)}, and ${found}`,
      );
  }
  for (const { key, held } of holders) {
    const note = `note: ${goQuote(byteText(key))} is already gone, and last held ${abbreviateList(held)}`;
    await invocation.deps.stderr(`${printableLine(note)}\n`);
  }
  return { keys: holders.map(({ key }) => key), addresses: holders.flatMap(({ held }) => held), unverified };
}

interface Holder extends Pick<KeyChange, 'key'> {
  readonly held: readonly string[];
}

/** Returns the keys of an empty range whose last values had some of the addresses, or says why there is none. */
async function findHolders(
  invocation: Invocation,
  { key, rangeEnd }: RangeSelector,
  revision: number,
  addresses: readonly string[],
): Promise<readonly Holder[] | string> {
  const request = ChangesRequest.fromPartial({ key, rangeEnd, revision });
  const limit = rangeEnd.length === 0 ? 1 : MAX_CHANGES;
  const missing = new Set(addresses);
  const seen = new Set<string>();
  const holders: Holder[] = [];
  let isComplete = true;
  for await (const page of readHistory(await invocation.client(), invocation.deps.clock, request, limit)) {
    // The newest change comes first, and for each key that is its deletion.
    for (const { key, previousValue } of page.changes) {
      const name = key.toString('latin1');
      if (seen.has(name) || previousValue === undefined) continue;
      seen.add(name);
      const held = addressesInValue(byteText(previousValue)).filter((address) => missing.delete(address));
      if (held.length > 0) holders.push({ key, held });
    }
    if (missing.size === 0) break;
    isComplete = page.compactRevision === 0 && !page.unsearchedRevision;
  }
  if (holders.length > 0) return holders;
  if (seen.size > 0) return 'it last held something else: check the key and the address';
  return isComplete
    ? 'its history is empty: check the name of the key'
    : 'its history may be compacted: check the name of the key';
}
