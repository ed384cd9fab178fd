// A prefix of etcd is not a path: `/tenants/acme` also matches `/tenants/acme-eu`, and as a key it matches nothing below it.

import type { Client } from '../../../client/index.ts';
import { lacksPermission, messageOf } from '../../../lib/index.ts';
import { plural } from '../../../lib/text/index.ts';
import type { Compare } from '../../../proto/generated/etcd_rpc.ts';
import { createdAt } from '../../../proto/index.ts';
import { failure } from '../../exit-error.ts';
import { goQuote } from '../../output/text.ts';
import { prefixRange, type RangeSelector } from '../invocation/arguments.ts';
import { keyAfter } from './bulk.ts';

const SLASH = Buffer.from('/');

function directoryOf(key: Buffer): Buffer {
  return key.at(-1) === SLASH[0] ? key : Buffer.concat([key, SLASH]);
}

/** The keys that continue the last name of a prefix. There are none unless the prefix ends in a letter or digit. */
function neighbourRanges(prefix: Buffer): readonly RangeSelector[] {
  if (!/[\p{L}\p{M}\p{N}]$/u.test(prefix.toString('utf8'))) return [];
  const below = prefixRange(directoryOf(prefix));
  return [
    { key: keyAfter(prefix), rangeEnd: below.key },
    { key: below.rangeEnd, rangeEnd: prefixRange(prefix).rangeEnd },
  ];
}

/** The conditions of a transaction under which {@link refuseNeighbours} would pass. */
export function hasNoNeighbours(prefix: Buffer): readonly Compare[] {
  return neighbourRanges(prefix).map(({ key, rangeEnd }) => ({ ...createdAt(key, 0), rangeEnd }));
}

/** Fails if the deletion of a prefix would include a longer name, or if the user may not find that out. */
export async function refuseNeighbours(client: Pick<Client, 'range'>, prefix: Buffer): Promise<void> {
  const refusal = (reason: string): Error =>
    failure(
      `nothing was stored: ${reason}\nFor the keys below ${goQuote(prefix)}, write ${goQuote(directoryOf(prefix))}. For that key alone, omit --prefix. To delete all that the prefix matches, add --check=false.`,
    );
  for (const range of neighbourRanges(prefix)) {
    const { kvs } = await client.range({ ...range, limit: 1, keysOnly: true }).catch((error: unknown) => {
      if (!lacksPermission(error)) throw error;
      throw refusal(
        `${messageOf(error)}: the prefix would also match longer names, which this user may not read`,
      );
    });
    const key = kvs[0]?.key;
    if (key === undefined) continue;
    const end = key.indexOf(SLASH, prefix.length);
    const neighbour = end < 0 ? key : key.subarray(0, end);
    throw refusal(`the prefix ${goQuote(prefix)} also matches ${goQuote(neighbour)}`);
  }
}

/** For a deletion that has found no key: says that there are keys below that name, or else is empty. Never rejects. */
export async function keysBelowHint(
  client: Pick<Client, 'range'>,
  { key, rangeEnd }: RangeSelector,
): Promise<string> {
  if (rangeEnd.length > 0) return '';
  const directory = directoryOf(key);
  // The user may have no permission to read them.
  const found = await client.range({ ...prefixRange(directory), countOnly: true }).catch(() => undefined);
  if (!found?.count) return '';
  return `, only ${plural(found.count, 'key')} below it (use --prefix ${goQuote(directory)})`;
}
