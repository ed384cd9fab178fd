// Which servers a command drains.

import { MAX_DRAIN_ADDRESSES } from '../../../fleet/index.ts';
import { formatServerAddress } from '../../../lib/index.ts';
import { addressesInValue, byteText, parseAddressOrUrl } from '../../../lib/text/index.ts';
import type { KeyValue } from '../../../proto/generated/etcd_kv.ts';
import { badArguments } from '../invocation/command.ts';

/** Parses the value of a flag that names servers, such as `10.0.0.5:80,[::1]:80`. */
export function parseAddressList(flag: string, list: string): readonly string[] {
  const addresses = list.split(',').map((text) => {
    const address = parseAddressOrUrl(text.trim());
    if (address !== undefined) return formatServerAddress(address);
    throw badArguments(
      `${flag}: ${JSON.stringify(text)} isn't a TCP address: expected HOST:PORT or [IPV6]:PORT`,
    );
  });
  return limited(addresses);
}

/** Removes duplicates, and fails if there are too many for one request. */
export function limited(addresses: readonly string[]): readonly string[] {
  const different = [...new Set(addresses)];
  if (different.length <= MAX_DRAIN_ADDRESSES) return different;
  throw badArguments(
    `a drain has at most ${MAX_DRAIN_ADDRESSES} addresses, not ${different.length}: use several`,
  );
}

/**
 * Divides the addresses in the previous values of a list by whether the new list has them. A server whose weight or key
 * has changed is `kept`, and is probably still in use.
 */
export function compareAddresses(
  previous: readonly KeyValue[],
  list: ReadonlyMap<string, string> = new Map(),
  addressesInListed = addressesInValue,
) {
  const listed = new Set<string>();
  for (const value of list.values()) for (const address of addressesInListed(value)) listed.add(address);
  const before = [...new Set(previous.flatMap(({ value }) => addressesInValue(byteText(value))))];
  return {
    listed,
    gone: before.filter((address) => !listed.has(address)),
    kept: before.filter((address) => listed.has(address)),
  };
}
