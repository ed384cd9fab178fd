// Which servers a command drains.

import { MAX_DRAIN_ADDRESSES } from '../../../fleet/index.js';
import { formatServerAddress, parseServerAddress, type ServerAddress } from '../../../lib/index.js';
import { byteText, isRecord, parseJson } from '../../../lib/text/index.js';
import type { KeyValue } from '../../../proto/generated/etcd_kv.js';
import { badArguments } from '../command.js';

const DEFAULT_PORTS: Readonly<Record<string, number>> = { http: 80, ws: 80, https: 443, wss: 443 };
/** The fields of JSON that may have the address or its host, in lower case. The first one that does counts. */
const ADDRESS_FIELDS = ['address', 'addr', 'url', 'endpoint', 'server', 'ip', 'host', 'hostname'];

/** Parses the value of a flag that names servers, such as `10.0.0.5:80,[::1]:80`. */
export function parseAddressList(flag: string, list: string): readonly string[] {
  const addresses = list.split(',').map((text) => {
    const address = parseWord(text.trim());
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

/** The addresses in the value of a key: in JSON, or among the first words of its lines, which commas may separate. */
export function addressesInValue(value: string): readonly string[] {
  // JSON.parse is slow to throw, which matters for a list of thousands of plain addresses.
  const json = /^\s*[[{"]/.test(value) ? parseJson(value) : undefined;
  return (json === undefined ? inText(value) : [json].flat().flatMap(inJson)).map(formatServerAddress);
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

function inText(text: string): readonly ServerAddress[] {
  return text.split(/[\n,;]/).flatMap((line) => {
    const words = line.trim().split(/\s+/);
    // HAProxy has a name between this keyword and the address, and nginx has none.
    const candidates = words[0] === 'server' ? words.slice(1, 3) : words;
    const addresses = candidates.map(parseWord);
    if (words[0] === 'server') return addresses.find(Boolean) ?? [];
    const end = addresses.indexOf(undefined);
    return addresses.slice(0, end < 0 ? undefined : end).flatMap((address) => address ?? []);
  });
}

function inJson(json: unknown): readonly ServerAddress[] {
  if (typeof json === 'string') return inText(json);
  if (!isRecord(json)) return [];
  const fields = new Map(Object.entries(json).map(([name, value]) => [name.toLowerCase(), value]));
  const port = Number(fields.get('port'));
  const candidates = ADDRESS_FIELDS.map((name) => fields.get(name)).flatMap((text) => {
    if (typeof text !== 'string') return [];
    return parseWord(text) ?? parseServerAddress(formatServerAddress({ host: text, port })) ?? [];
  });
  return candidates.slice(0, 1);
}

/** `HOST:PORT` or a URL. */
function parseWord(word: string): ServerAddress | undefined {
  const [, scheme, authority = ''] = /^(\w+):\/\/(?:[^/?#]*@)?([^/?#]*)/.exec(word) ?? [];
  if (scheme === undefined) return parseServerAddress(word);
  return parseServerAddress(
    authority,
    Object.hasOwn(DEFAULT_PORTS, scheme) ? DEFAULT_PORTS[scheme] : undefined,
  );
}
