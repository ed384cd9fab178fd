import { isIP, SocketAddress } from 'node:net';
import { formatServerAddress } from '../../../../lib/index.ts';
import type { Line } from '../../../../lib/syntax/index.ts';
import { SERVER_KEYWORDS } from './allowlist.ts';
import { memoize } from './document.ts';

export interface Endpoint {
  /** An IP address in its shortest form, as HAProxy writes it. */
  readonly address: string;
  readonly port: number;
}

/** A `server` line together with its `default-server` lines. */
export interface Server extends Endpoint {
  readonly name: string;
  readonly weight: number;
  readonly disabled: boolean;
  /** All other keywords, each with its argument, those of `default-server` first. */
  readonly options: readonly Option[];
}

export type Option = readonly [keyword: string, ...args: string[]];

/** The keywords of a `server` or `default-server` line, up to the first one that isn't on the allowlist. */
interface Keywords {
  readonly options: readonly Option[];
  readonly unlisted: string | undefined;
}

const DEFAULT_WEIGHT = 1;
const MAX_WEIGHT = 256;
const MAX_PORT = 65_535;
/** HAProxy rejects a line with 64 words or more. */
const MAX_WORDS = 63;

/** Words that need no escaping in a command. HAProxy separates commands by semicolons and has its own escapes. */
const SAFE_WORD = /^[\w.:/@%+,=()*[\]-]+$/;
/** What HAProxy accepts as the name of a backend or a server. */
export const NAME = /^[\w.:-]+$/;

export const keywordsOf = memoize(({ words, isWellFormed }: Line): Keywords => {
  const options: Option[] = [];
  if (!isWellFormed || words.length > MAX_WORDS) return { options, unlisted: words[0] };
  for (let at = words[0] === 'server' ? 3 : 1; at < words.length;) {
    const keyword = words[at++] ?? '';
    const count = SERVER_KEYWORDS.get(keyword);
    const args = words.slice(at, at + (count ?? 0));
    if (args.length !== count || !args.every((word) => isValidArgument(keyword, word)))
      return { options, unlisted: keyword };
    options.push([keyword, ...args]);
    at += count;
  }
  return { options, unlisted: undefined };
});

/** HAProxy itself judges the others, but gets only the last weight, and reads any text as a limit. */
function isValidArgument(keyword: string, word: string): boolean {
  if (keyword === 'maxconn' || keyword === 'minconn') return /^\d{1,9}$/.test(word);
  return keyword === 'weight' ? /^\d+$/.test(word) && Number(word) <= MAX_WEIGHT : SAFE_WORD.test(word);
}

/** Undefined for anything but an IP address with a fixed port. */
export function endpointOf({ words }: Line): Endpoint | undefined {
  const [, host = '', port] = /^(.*):([1-9]\d*)$/.exec(words[2] ?? '') ?? [];
  const address = host.replace(/^\[(.*:.*)\]$/, '$1');
  const family = isIP(address);
  if (family === 0 || Number(port) > MAX_PORT || address.includes('%')) return undefined;
  return {
    // The spelling in HAProxy's responses, which has `::ffff:10.0.0.1` where `canonicalIpv6` has `::ffff:a00:1`.
    address: family === 4 ? address : new SocketAddress({ address, family: 'ipv6' }).address,
    port: Number(port),
  };
}

/** For lines whose keywords are all on the allowlist. Returns undefined for a host name or an invalid name. */
export function parseServer(line: Line, defaults: readonly Line[]): Server | undefined {
  const name = line.words[1] ?? '';
  const endpoint = endpointOf(line);
  if (endpoint === undefined || !NAME.test(name)) return undefined;
  let weight = DEFAULT_WEIGHT;
  let disabled = false;
  const options: Option[] = [];
  for (const option of [...defaults, line].flatMap((one) => keywordsOf(one).options)) {
    const [keyword, argument] = option;
    if (keyword === 'weight') weight = Number(argument);
    else if (keyword === 'disabled' || keyword === 'enabled') disabled = keyword === 'disabled';
    else options.push(option);
  }
  return { name, ...endpoint, weight, disabled, options };
}

export function findOption(options: readonly Option[], keyword: string): Option | undefined {
  return options.findLast(([name]) => name === keyword);
}

export function isBackup({ options }: Pick<Server, 'options'>): boolean {
  return findOption(options, 'backup') !== undefined;
}

export function takesRequests({ disabled, weight }: Pick<Server, 'disabled' | 'weight'>): boolean {
  return !disabled && weight > 0;
}

/** Whether HAProxy closes the server's connections when it goes down, which includes going into maintenance. */
export function closesSessions({ options }: Server): boolean {
  return findOption(options, 'on-marked-down') !== undefined;
}

/** Whether the server gets no requests until a check has passed. */
export function startsDown({ options }: Server): boolean {
  return findOption(options, 'init-state')?.[1]?.endsWith('down') === true;
}

/** The limits of a server's connections, as HAProxy completes them when it reads a file. Both are 0 if it has none. */
export function limitsOf({
  options,
}: Pick<Server, 'options'>): Readonly<Record<'minconn' | 'maxconn', number>> {
  const minconn = Number(findOption(options, 'minconn')?.[1] ?? 0);
  const maxconn = Number(findOption(options, 'maxconn')?.[1] ?? 0);
  return { minconn: minconn || maxconn, maxconn: Math.max(minconn, maxconn) };
}

export function formatEndpoint({ address, port }: Endpoint): string {
  return formatServerAddress({ host: address, port });
}
