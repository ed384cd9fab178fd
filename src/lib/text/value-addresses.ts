/** Finds the addresses of servers in the values of keys. */

import { formatServerAddress, parseServerAddress, type ServerAddress } from '../address.ts';
import { isRecord, parseJson } from './json.ts';

const DEFAULT_PORTS: Readonly<Record<string, number>> = { http: 80, ws: 80, https: 443, wss: 443 };
/** The fields of JSON that may have the address or its host, in lower case. The first one that does counts. */
const ADDRESS_FIELDS = ['address', 'addr', 'url', 'endpoint', 'server', 'ip', 'host', 'hostname'];

/** The addresses in the value of a key: in JSON, or among the first words of its lines, which commas may separate. */
export function addressesInValue(value: string): readonly string[] {
  // JSON.parse is slow to throw, which matters for a list of thousands of plain addresses.
  const json = /^\s*[[{"]/.test(value) ? parseJson(value.trim()) : undefined;
  return (json === undefined ? inText(value) : [json].flat().flatMap(inJson)).map(formatServerAddress);
}

function inText(text: string): readonly ServerAddress[] {
  return text.split(/[\n,;]/).flatMap((line) => {
    const words = line.trim().split(/\s+/);
    // HAProxy has a name between this keyword and the address, and nginx has none.
    const candidates = words[0] === 'server' ? words.slice(1, 3) : words;
    const addresses = candidates.map(parseAddressOrUrl);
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
  const candidates = ADDRESS_FIELDS.map((name) => fields.get(name)).flatMap((field) => {
    if (typeof field !== 'string') return [];
    const text = field.trim();
    return parseAddressOrUrl(text) ?? parseServerAddress(formatServerAddress({ host: text, port })) ?? [];
  });
  return candidates.slice(0, 1);
}

/** `HOST:PORT` or a URL. */
export function parseAddressOrUrl(word: string): ServerAddress | undefined {
  const [, scheme, authority = ''] = /^(\w+):\/\/(?:[^/?#]*@)?([^/?#]*)/.exec(word) ?? [];
  if (scheme === undefined) return parseServerAddress(word);
  return parseServerAddress(
    authority,
    Object.hasOwn(DEFAULT_PORTS, scheme) ? DEFAULT_PORTS[scheme] : undefined,
  );
}
