import { withBrackets } from '../../lib/index.ts';
import { compareBytes } from '../../lib/text/index.ts';
import { parseUrl } from '../encoding/url.ts';
import { define, type FunctionContext, FunctionError } from '../function.ts';
import type { AddressLookup, Lookup, LookupResults } from '../lookups.ts';
import { phrase, plain } from '../phrase.ts';
import { describeValue, newMap, SrvRecord, type Value } from '../values.ts';
import { toInteger } from './numbers.ts';

/**
 * Functions for names and addresses. Results are sorted, because name servers shuffle their responses and that must not
 * change a file. A name that doesn't exist has no addresses. For the rules for names, and for an outage of DNS, see
 * [lookups in DNS](templates.md#lookups-in-dns).
 * @section Network
 */
export const networkFunctions = [
  /**
   * `lookupIP HOST`: The IPv4 and IPv6 addresses of a host name.
   * @example lookupIP "db.internal"
   */
  define('lookupIP', ['string'], 'strings', (context, host) => lookUpAddresses(context, { host })),
  /**
   * `lookupIPV4 HOST`: The IPv4 addresses.
   * @example lookupIPV4 "db.internal"
   */
  define('lookupIPV4', ['string'], 'strings', (context, host) =>
    lookUpAddresses(context, { host, family: 4 }).filter(isV4),
  ),
  /**
   * `lookupIPV6 HOST`: The IPv6 addresses.
   * @example lookupIPV6 "db.internal"
   */
  define('lookupIPV6', ['string'], 'strings', (context, host) =>
    lookUpAddresses(context, { host, family: 6 }).filter((address) => !isV4(address)),
  ),
  /**
   * `lookupSRV SERVICE PROTOCOL DOMAIN`: The SRV records of `_SERVICE._PROTOCOL.DOMAIN`, or of `DOMAIN` if the first
   * two arguments are empty. Each has the fields `target`, `port`, `priority` and `weight`. In Go, the fields are
   * capitalized, and targets end with a dot.
   * @example len (lookupSRV "http" "tcp" "internal")
   */
  define(
    'lookupSRV',
    ['string', 'string', 'string'],
    'list',
    (context, service, proto, domain): Value =>
      requestLookup<'service'>(context, { type: 'service', service, proto, domain }, [])
        .map(
          ({ target, port, priority, weight }) =>
            new SrvRecord(formatTarget(context, target), port, priority, weight),
        )
        .sort((a, b) => compareBytes(sortKey(a), sortKey(b))),
  ),
  /**
   * `lookupIfaceIPV4 INTERFACE`: The first IPv4 address of a network interface, or empty text.
   * @example lookupIfaceIPV4 "eth0"
   */
  define('lookupIfaceIPV4', ['string'], 'string', (context, name) => interfaceAddress(context, name, 4)),
  /**
   * `lookupIfaceIPV6 INTERFACE`: The first IPv6 address of a network interface, or empty text.
   * @example lookupIfaceIPV6 "eth0"
   */
  define('lookupIfaceIPV6', ['string'], 'string', (context, name) => interfaceAddress(context, name, 6)),
  /**
   * `hostname`: This host's name.
   * @example hostname
   */
  define('hostname', [], 'string', (context) => requestLookup<'hostname'>(context, { type: 'hostname' }, '')),
];

/**
 * Functions that take URLs and `HOST:PORT` apart and put addresses together, without any lookup.
 * @section Network
 */
export const addressFunctions = [
  /**
   * `urlParse URL`: Splits a URL into a map with `scheme`, `userinfo`, `host`, `hostname`, `path`, `query`,
   * `fragment` and `opaque`. The parts aren't validated, and may contain `;`.
   * @example index (urlParse "http://db:80/") "host"
   */
  define('urlParse', ['string'], 'url', (_, text) => newMap(Object.entries(parseUrl(text)))),
  /**
   * `splitHostPort ADDRESS`: Splits an address into a map with `host` and `port`.
   * @example splitHostPort "[fd00::7]:80"
   */
  define('splitHostPort', ['string'], 'any', (_, address) => {
    const [, ipv6, host = ipv6, port] = /^(?:\[([^[\]]*)\]|([^[\]:]*)):([^[\]:]*)$/.exec(address) ?? [];
    if (port === undefined) throw new FunctionError(plain(NOT_AN_ADDRESS));
    return newMap(Object.entries({ host, port }));
  }),
  // Unlike Go's net.JoinHostPort, this accepts a host that has its brackets already, as the type `host` requires.
  /**
   * `joinHostPort HOST PORT`: Joins a host and a port, and puts an IPv6 address in brackets.
   * @example joinHostPort "fd00::7" 80
   */
  define('joinHostPort', ['string', 'any'], 'string', (_, host, port) => {
    const portText = typeof port === 'string' ? port : toInteger(port);
    if (portText === undefined)
      throw new FunctionError(phrase`the port must be text or a whole number, and is ${describeValue(port)}`);
    return `${withBrackets(host)}:${portText}`;
  }),
];

const NOT_AN_ADDRESS = 'HOST:PORT was expected, such as db.internal:80 or [fd00::1]:80';

function interfaceAddress(context: FunctionContext, name: string, family: 4 | 6): string {
  const addresses = requestLookup<'interface'>(context, { type: 'interface', name }, []);
  return addresses.find((address) => isV4(address) === (family === 4)) ?? '';
}

function lookUpAddresses(context: FunctionContext, query: Omit<AddressLookup, 'type'>): readonly string[] {
  return [...requestLookup<'address'>(context, { type: 'address', ...query }, [])].sort();
}

/**
 * Returns the result of a lookup, or `placeholder` while the result is missing. If the lookup has failed and has no last
 * answer, Handlebars throws a FunctionError; Go templates get `placeholder`, as in confd, unless `isRequired` is set.
 */
export function requestLookup<T extends Lookup['type']>(
  context: FunctionContext,
  lookup: Lookup & { type: T },
  placeholder: LookupResults[T],
  { isRequired = false } = {},
): LookupResults[T] {
  const result = context.lookups.request(lookup);
  if (result === undefined) return placeholder;
  if ('value' in result) return result.value as LookupResults[T];
  if (context.language === 'go' && !isRequired) return placeholder;
  // The failure names a file's path, but has nothing of its content.
  const isLiteral = 'path' in lookup && context.literals.includes(lookup.path);
  throw new FunctionError(isLiteral ? plain(result.failure.text) : result.failure);
}

/** Go's resolver ends a record's target with a dot, which templates for confd expect. */
function formatTarget({ language }: FunctionContext, target: string): string {
  const name = target.endsWith('.') ? target.slice(0, -1) : target;
  return language === 'go' ? `${name}.` : name;
}

function isV4(address: string): boolean {
  return !address.includes(':');
}

/** Sort key of a record; as in confd, all fields concatenated. */
function sortKey(record: SrvRecord): string {
  return `${record.target}${record.port}${record.priority}${record.weight}`;
}
