import { withBrackets } from '../../../lib/index.js';
import { parseUrl } from '../encoding/url.js';
import { define, FunctionError } from '../function.js';
import { phrase, plain } from '../phrase.js';
import { describeValue, newMap } from '../values.js';
import { toInteger } from './numbers.js';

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
