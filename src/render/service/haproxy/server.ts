import { isIP, SocketAddress } from 'node:net';

/** A `server` line, as far as it can be understood without HAProxy. */
export interface Server {
  readonly name: string;
  /** An IP address in its shortest form, as HAProxy writes it. */
  readonly address: string;
  readonly port: number;
  /** `weight` and `disabled` are undefined if this file doesn't set them and another file might. */
  readonly weight: number | undefined;
  readonly disabled: boolean | undefined;
  /** All other keywords with their arguments, those of `default-server` first. */
  readonly options: readonly string[];
  /** Whether HAProxy can add such a server without a reload. */
  readonly canBeAdded: boolean;
}

const DEFAULT_WEIGHT = 1;

/** Keywords that `add server` accepts with the same effect as in the file, each with its number of arguments. */
const DYNAMIC_KEYWORDS: Readonly<Record<string, number>> = {
  alpn: 1,
  backup: 0,
  'ca-file': 1,
  check: 0,
  'check-sni': 1,
  'check-ssl': 0,
  disabled: 0,
  downinter: 1,
  enabled: 0,
  'error-limit': 1,
  fall: 1,
  fastinter: 1,
  inter: 1,
  maxconn: 1,
  maxqueue: 1,
  minconn: 1,
  observe: 1,
  'on-error': 1,
  'on-marked-down': 1,
  'pool-max-conn': 1,
  'pool-purge-delay': 1,
  port: 1,
  proto: 1,
  rise: 1,
  'send-proxy': 0,
  'send-proxy-v2': 0,
  slowstart: 1,
  sni: 1,
  ssl: 0,
  verify: 1,
  weight: 1,
};

/**
 * Keywords that a server can only get through a reload. The address and weight of such a server can still be changed.
 */
const RELOAD_ONLY_KEYWORDS: Readonly<Record<string, number>> = {
  cookie: 1,
  crt: 1,
  id: 1,
  'init-addr': 1,
  'max-reuse': 1,
  'no-check': 0,
  'on-marked-up': 1,
  redir: 1,
  'resolve-prefer': 1,
  resolvers: 1,
  track: 1,
  verifyhost: 1,
};

/** Words that need no escaping in a command. HAProxy separates commands by semicolons and has its own escapes. */
const SAFE_WORD = /^[\w.:/@%+,=()*[\]-]+$/;

/**
 * Parses the words of a `server` line. Returns undefined if it has an unknown keyword, a host name or a special
 * character. `inherited` are the words of `default-server`, or undefined if they aren't known.
 */
export function parseServer(
  inherited: readonly string[] | undefined,
  words: readonly string[],
): Server | undefined {
  const [, name = '', endpoint = '', ...own] = words;
  const [, host = '', port] = /^(.*):(\d+)$/.exec(endpoint) ?? [];
  const address = host.replace(/^\[(.*)\]$/, '$1');
  const family = isIP(address);
  const keywords = [...(inherited ?? []), ...own];
  if (port === undefined || family === 0 || ![name, ...keywords].every((word) => SAFE_WORD.test(word)))
    return undefined;
  let weight = inherited === undefined ? undefined : DEFAULT_WEIGHT;
  let disabled = inherited === undefined ? undefined : false;
  let canBeAdded = inherited !== undefined;
  const options: string[] = [];
  for (let index = 0; index < keywords.length; ) {
    const keyword = keywords[index] ?? '';
    const count = DYNAMIC_KEYWORDS[keyword] ?? RELOAD_ONLY_KEYWORDS[keyword];
    if (count === undefined) return undefined;
    const next = index + 1 + count;
    if (keyword === 'weight') weight = Number(keywords[index + 1]);
    else if (keyword === 'disabled' || keyword === 'enabled') disabled = keyword === 'disabled';
    else options.push(...keywords.slice(index, next));
    canBeAdded &&= keyword in DYNAMIC_KEYWORDS;
    index = next;
  }
  return {
    name,
    address: family === 4 ? address : new SocketAddress({ address, family: 'ipv6' }).address,
    port: Number(port),
    weight,
    disabled,
    options,
    canBeAdded,
  };
}
