import { isIP, SocketAddress } from 'node:net';

/** A `server` line, as far as it can be understood without HAProxy. */
export interface Server {
  readonly name: string;
  /** An IP address in its shortest form, as HAProxy writes it. */
  readonly address: string;
  readonly port: number;
  readonly weight: number;
  readonly disabled: boolean;
  /** All other keywords with their arguments, those of `default-server` first. */
  readonly options: readonly string[];
  /** What the runtime API does to such a server with the same effect as a reload. Changing the weight always is. */
  readonly operations: readonly Operation[];
}

/** `move` changes the address or the port. `disable` is also the first step of a removal. */
export type Operation = 'add' | 'move' | 'enable' | 'disable';

const DEFAULT_WEIGHT = 1;

const ALL: readonly Operation[] = ['add', 'move', 'enable', 'disable'];
const ALL_BUT_ADD: readonly Operation[] = ['move', 'enable', 'disable'];

/** The known keywords, each with its number of arguments and the operations that it permits. */
const KEYWORDS = new Map<string, readonly [count: number, operations: readonly Operation[]]>([
  ['backup', [0, ALL]],
  ['ca-file', [1, ALL]],
  ['check', [0, ALL]],
  ['check-sni', [1, ALL]],
  ['check-ssl', [0, ALL]],
  ['disabled', [0, ALL]],
  ['downinter', [1, ALL]],
  ['enabled', [0, ALL]],
  ['error-limit', [1, ALL]],
  ['fall', [1, ALL]],
  ['fastinter', [1, ALL]],
  ['inter', [1, ALL]],
  ['maxconn', [1, ALL]],
  ['maxqueue', [1, ALL]],
  ['minconn', [1, ALL]],
  ['observe', [1, ALL]],
  ['on-error', [1, ALL]],
  ['pool-max-conn', [1, ALL]],
  ['pool-purge-delay', [1, ALL]],
  ['port', [1, ALL]],
  ['rise', [1, ALL]],
  ['send-proxy', [0, ALL]],
  ['send-proxy-v2', [0, ALL]],
  ['sni', [1, ALL]],
  ['ssl', [0, ALL]],
  ['verify', [1, ALL]],
  ['weight', [1, ALL]],
  // `add server` refuses these, at least in some versions.
  ['cookie', [1, ALL_BUT_ADD]],
  ['crt', [1, ALL_BUT_ADD]],
  ['id', [1, ALL_BUT_ADD]],
  ['init-addr', [1, ALL_BUT_ADD]],
  ['max-reuse', [1, ALL_BUT_ADD]],
  ['no-check', [0, ALL_BUT_ADD]],
  ['redir', [1, ALL_BUT_ADD]],
  ['resolve-prefer', [1, ALL_BUT_ADD]],
  ['resolvers', [1, ALL_BUT_ADD]],
  ['verifyhost', [1, ALL_BUT_ADD]],
  // In HAProxy 2.6, an added server never reuses an HTTP/2 connection.
  ['alpn', [1, ALL_BUT_ADD]],
  ['proto', [1, ALL_BUT_ADD]],
  // A server that comes up at runtime starts slowly. After a reload, it has its full weight.
  ['slowstart', [1, ['disable']]],
  // When such a server goes down or up, also because of a command, HAProxy closes connections that a reload would keep.
  ['on-marked-down', [1, ['add']]],
  ['on-marked-up', [1, []]],
]);

/** Words that need no escaping in a command. HAProxy separates commands by semicolons and has its own escapes. */
const SAFE_WORD = /^[\w.:/@%+,=()*[\]-]+$/;

/**
 * Parses the words of a `server` line. Returns undefined if it has an unknown keyword, a host name or a special
 * character. `inherited` are the words of `default-server`.
 */
export function parseServer(inherited: readonly string[], words: readonly string[]): Server | undefined {
  const [, name = '', endpoint = '', ...own] = words;
  const [, host = '', port] = /^(.*):([1-9]\d*)$/.exec(endpoint) ?? [];
  const address = host.replace(/^\[(.*)\]$/, '$1');
  const family = isIP(address);
  const keywords = [...inherited, ...own];
  if (port === undefined || family === 0 || ![name, ...keywords].every((word) => SAFE_WORD.test(word)))
    return undefined;
  let weight = DEFAULT_WEIGHT;
  let disabled = false;
  let operations = ALL;
  const options: string[] = [];
  for (let index = 0; index < keywords.length; ) {
    const keyword = keywords[index] ?? '';
    const known = KEYWORDS.get(keyword);
    if (known === undefined) return undefined;
    const [count, permitted] = known;
    const next = index + 1 + count;
    if (keyword === 'weight') weight = Number(keywords[index + 1]);
    else if (keyword === 'disabled' || keyword === 'enabled') disabled = keyword === 'disabled';
    else options.push(...keywords.slice(index, next));
    operations = operations.filter((operation) => permitted.includes(operation));
    index = next;
  }
  // HAProxy 2.6 sends health checks to an added server even in maintenance. After a reload, it would get none.
  if (disabled && options.includes('check'))
    operations = operations.filter((operation) => operation !== 'add');
  // In HAProxy 2.6.12 and 3.0.11, an added server that comes into service without weight can get requests all the same.
  // Whether a server was once added isn't known, so this goes for all.
  if (weight === 0)
    operations = operations.filter((operation) => operation !== 'add' && operation !== 'enable');
  return {
    name,
    address: family === 4 ? address : new SocketAddress({ address, family: 'ipv6' }).address,
    port: Number(port),
    weight,
    disabled,
    options,
    operations,
  };
}

export function formatEndpoint({ address, port }: Pick<Server, 'address' | 'port'>): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}
