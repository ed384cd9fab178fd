/**
 * Looks up names by the rules of Go's own resolver, which confd's releases contain. The C library isn't used: it has
 * other rules, it hides that only one of its two queries was answered, and it blocks a thread during an outage.
 */
import { isIPv4, isIPv6 } from 'node:net';
import { canonicalHost } from '../lib/index.ts';
import type { AddressLookup } from './lookups.ts';
import type { SrvRecord } from './values.ts';

/** What the rules need of a host. A query resolves with no records if there are none, and rejects without an answer. */
export interface NameSources {
  readonly hostname: string;
  /** Returns '' if the file doesn't exist. */
  read(path: '/etc/hosts' | '/etc/resolv.conf' | '/etc/nsswitch.conf'): string;
  addresses(name: string, family: 4 | 6): Promise<readonly string[]>;
  services(name: string): Promise<readonly SrvRecord[]>;
  /** Like `query`, but rejects soon if there is no answer, so that the lookup can still succeed before its deadline. */
  briefly<T>(query: Promise<T>): Promise<T>;
}

const MAX_NAME_LENGTH = 253;
const MAX_NDOTS = 15;
const LABEL = /^(?!-)[\w-]{1,63}(?<!-)$/;

/**
 * Returns the addresses of a host. The result may include some of another family than the lookup asks for. `last` is
 * the previous result of this lookup. Rejects if there is no answer.
 */
export async function findAddresses(
  lookup: AddressLookup,
  last: readonly string[] | undefined,
  sources: NameSources,
): Promise<readonly string[]> {
  // An address with a zone is accepted only in /etc/hosts.
  const literal = lookup.host.includes('%') ? undefined : parseAddress(lookup.host);
  if (literal !== undefined) return [literal];
  const order = sourceOrder(sources.read('/etc/nsswitch.conf'));
  return firstFound(order, async (source) => {
    if (source === 'files') return addressesInHosts(sources.read('/etc/hosts'), lookup.host);
    const names = namesToTry(lookup.host, sources);
    const found = await firstFound(names, (name) => queryAddresses(name, lookup.family, last, sources));
    return found.flatMap((address) => parseAddress(address) ?? []);
  });
}

/** Returns the SRV records of a name. Rejects if there is no answer. */
export function findServices(name: string, sources: NameSources): Promise<readonly SrvRecord[]> {
  return firstFound(namesToTry(name, sources), (candidate) => sources.services(candidate));
}

/**
 * Returns the first result that has records. "There are none" is the result only if every attempt has said so.
 * So if one name of the search list gets no answer, the records of another are used, unless the name ends with a dot.
 */
async function firstFound<Candidate, Found>(
  candidates: readonly Candidate[],
  attempt: (candidate: Candidate) => Promise<readonly Found[]>,
): Promise<readonly Found[]> {
  const errors: unknown[] = [];
  for (const candidate of candidates) {
    try {
      const found = await attempt(candidate);
      if (found.length > 0) return found;
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
  return [];
}

/** Addresses of the other family count too, because any address ends the search in Go. */
async function queryAddresses(
  name: string,
  family: AddressLookup['family'],
  last: readonly string[] | undefined,
  sources: NameSources,
): Promise<readonly string[]> {
  const optional = (other: 4 | 6): Promise<readonly string[]> =>
    sources.briefly(sources.addresses(name, other)).catch(() => []);
  const found = await sources.addresses(name, family ?? 4);
  if (family !== undefined) return found.length > 0 ? found : optional(family === 4 ? 6 : 4);
  // Some name servers never answer for IPv6 (RFC 4074). That is an outage only if the name is known to have such addresses.
  const needsV6 = found.length === 0 || last?.some((address) => address.includes(':'));
  return [...found, ...(await (needsV6 ? sources.addresses(name, 6) : optional(6)))];
}

/** Returns an address as Go prints it; undefined if the text isn't an address. */
function parseAddress(text: string): string | undefined {
  if (isIPv6(text)) return canonicalHost(text);
  // The Go of confd 0.16.0 reads numbers with leading zeros as decimal.
  const plain = text.replace(/\b0+(?=\d)/g, '');
  return isIPv4(plain) ? plain : undefined;
}

/** The words of each line, without comments. */
function wordsOf(text: string): string[][] {
  return text.split('\n').map((line) => line.replace(/#.*/, '').trim().split(/\s+/));
}

/** Go implements no other sources, and falls back to the usual order if it finds one. */
function sourceOrder(nsswitch: string): readonly string[] {
  const [, ...order] = wordsOf(nsswitch.replaceAll(':', ' ')).find(([name]) => name === 'hosts') ?? [];
  const isKnown = order.length > 0 && order.every((source) => source === 'files' || source === 'dns');
  return isKnown ? order : ['files', 'dns'];
}

function addressesInHosts(hosts: string, host: string): readonly string[] {
  // The final dot is optional only in a name that has other dots.
  const normalized = (name: string): string => name.toLowerCase().replace(/(?<=\..*)\.$/, '');
  const wanted = normalized(host);
  return wordsOf(hosts).flatMap(([address = '', ...names]) =>
    names.flatMap((name) => (normalized(name) === wanted ? (parseAddress(address) ?? []) : [])),
  );
}

/** The absolute names that a name may stand for, in order, according to `search` and `ndots` of resolv.conf. */
function namesToTry(name: string, sources: NameSources): readonly string[] {
  if (!isDomainName(name)) return [];
  if (name.endsWith('.')) return [name];
  let search = /\.(.+)/.exec(sources.hostname)?.slice(1) ?? [];
  let ndots = 1;
  for (const [keyword, ...values] of wordsOf(sources.read('/etc/resolv.conf'))) {
    if (keyword === 'search' && values.length > 0) search = values;
    else if (keyword === 'domain' && values.length > 0) search = values.slice(0, 1);
    else if (keyword === 'options')
      ndots = Number(values.findLast((value) => /^ndots:\d+$/.test(value))?.slice('ndots:'.length) ?? ndots);
  }
  const suffixed = search.map((domain) => `${name}.${domain.replace(/\.$/, '')}.`).filter(isDomainName);
  const hasEnoughDots = name.split('.').length > Math.min(ndots, MAX_NDOTS);
  return hasEnoughDots ? [`${name}.`, ...suffixed] : [...suffixed, `${name}.`];
}

/** A name of only digits and dots is a mistyped address. */
function isDomainName(name: string): boolean {
  const bare = name.replace(/\.$/, '');
  return (
    bare.length <= MAX_NAME_LENGTH &&
    /[^\d.]/.test(bare) &&
    bare.split('.').every((label) => LABEL.test(label))
  );
}
