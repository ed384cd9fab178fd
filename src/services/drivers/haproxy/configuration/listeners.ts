import { isIPv6 } from 'node:net';
import { canonicalIpv6, withoutBrackets } from '../../../../lib/index.ts';
import { argumentOf, decode, type Line, tokenize, type Variables } from '../../../../lib/syntax/index.ts';
import {
  disabledProxies,
  findDirectives,
  type HaproxyStatement,
  type Place,
  type Source,
} from './document.ts';

/** A TCP or UDP socket that HAProxy opens. */
export interface NetworkListener extends Place {
  /** An IP address or a host name; undefined for IPv4's wildcard address. */
  readonly host: string | undefined;
  /** '4' or '6' if a prefix such as `ipv6@` says to which kind of address a host name is resolved; otherwise ''. */
  readonly family: string;
  readonly port: number;
  readonly protocol: 'tcp' | 'udp';
  /** With `transparent`, HAProxy can bind an address that the host doesn't have. */
  readonly isTransparent: boolean;
  /** Identifies the `interface` and the `namespace`; '' without them. */
  readonly scope: string;
}

/** As they are written. Of `uid` and `user`, at most one is set, and so it is with `gid` and `group`. */
type Permissions = Partial<Record<'mode' | 'uid' | 'user' | 'gid' | 'group', string | undefined>>;

export interface UnixListener extends Place {
  readonly path: string;
  /** The `level` of a `stats socket`; undefined for other sockets. */
  readonly level: string | undefined;
  readonly permissions: Permissions;
}

export interface Listeners {
  readonly network: readonly NetworkListener[];
  /** The listeners with `interface` or `namespace`, whose ports aren't shared with the rest of the host. */
  readonly confined: readonly NetworkListener[];
  readonly unix: readonly UnixListener[];
}

const MAX_PORT = 65_535;
/** Maximum number of sockets that are listed, after port ranges are expanded. */
const MAX_LISTENERS = 65_536;

const LISTENING_KEYWORDS = ['bind', 'dgram-bind', 'stats'];
/** Not `peers`, whose `bind` is opened only if a stick table uses the section. */
const LISTENING_SECTIONS = ['frontend', 'listen', 'log-forward'];
/** A prefix such as `quic6@`. Others, such as `fd@` and `abns@`, aren't addresses of the network or the file system. */
const NETWORK_PREFIX = /^(ipv|tcp|mptcp|udp|quic)([46]?)@/;
const UNIX_PREFIX = /^(?:unix|uxst)@/;

/** Whether the environment is needed to find the listeners. */
export function listenersHaveVariables(sources: readonly Source[]): boolean {
  return findDirectives(sources, LISTENING_KEYWORDS).some(
    (statement) => statement.line.hasVariables && addressIndex(statement) !== undefined,
  );
}

/** Returns the sockets that HAProxy is certain to open. That leaves out lines in `.if` blocks or with unknown variables. */
export function findListeners(sources: readonly Source[], environment: Variables): Listeners {
  const variables = variablesOf(sources, environment);
  const isDisabled = disabledProxies(sources, 'possibly');
  const settings = findDirectives(sources, ['no-quic', 'tune.quic.listen', 'unix-bind']).map(
    ({ line }) => line,
  );
  const hasQuic = !settings.some(({ words }) => words[0] !== 'unix-bind' && words[1] !== 'on');
  const unixPrefix = settings.map(({ words }) => argumentOf(words, 'prefix')).findLast(Boolean) ?? '';
  const unixOptions = settings.flatMap((line) => expand(line, variables).words);
  const network: NetworkListener[] = [];
  const confined: NetworkListener[] = [];
  const unix: UnixListener[] = [];
  for (const statement of findDirectives(sources, LISTENING_KEYWORDS)) {
    const { source, section, isConditional } = statement;
    const index = addressIndex(statement);
    if (index === undefined || isConditional || isDisabled(section)) continue;
    const { words, isWellFormed } = expand(statement.line, variables);
    const options = words.slice(index + 1);
    const scope = ['interface', 'namespace']
      .flatMap((option) => (options.includes(option) ? `${option} ${argumentOf(options, option)}` : []))
      .join(' ');
    if (!isWellFormed || scope.includes('$')) continue;
    const list = scope === '' ? network : confined;
    const isTransparent = options.includes('transparent');
    for (const item of words[index]?.split(',') ?? []) {
      const text = item.replace(/^(?:stream|dgram)\+/, '');
      if (text.includes('$') || (!hasQuic && text.startsWith('quic'))) continue;
      if (text.startsWith('/') || UNIX_PREFIX.test(text)) {
        const path = decode(`${unixPrefix}${text.replace(UNIX_PREFIX, '')}`);
        unix.push({
          path,
          level: words[0] === 'stats' ? (argumentOf(options, 'level') ?? 'operator') : undefined,
          // A `stats socket` takes only the prefix from `unix-bind`, not the mode (HAProxy 2.6.12 and 3.2.26).
          permissions: permissionsOf(words[0] === 'stats' ? options : [...unixOptions, ...options]),
          source,
          section,
        });
        continue;
      }
      const range = parseRange(text, words[0] === 'dgram-bind' || item.startsWith('dgram+'));
      if (range === undefined) continue;
      const { host, family, protocol, first, last } = range;
      for (let port = first; port <= last && list.length < MAX_LISTENERS; port++)
        list.push({ host, family, port, protocol, isTransparent, scope, source, section });
    }
  }
  return { network, confined, unix };
}

/** The last option counts. */
function permissionsOf(options: readonly string[]): Permissions {
  const permissions: Permissions = {};
  for (let at = 0; at < options.length; at++) {
    const option = options[at];
    // The values of these may look like an option, as in `level user`.
    if (option === 'level' || option === 'name') at++;
    else if (option === 'mode') permissions.mode = options[++at];
    else if (option === 'uid' || option === 'user')
      Object.assign(permissions, { uid: undefined, user: undefined, [option]: options[++at] });
    else if (option === 'gid' || option === 'group')
      Object.assign(permissions, { gid: undefined, group: undefined, [option]: options[++at] });
  }
  return permissions;
}

/** The position of the addresses among the words of a line, if it opens sockets. */
function addressIndex({ section: { kind }, line: { words } }: HaproxyStatement): number | undefined {
  if (words[0] === 'stats') return kind === 'global' && words[1] === 'socket' ? 2 : undefined;
  return LISTENING_SECTIONS.includes(kind) ? 1 : undefined;
}

/** Parses `[PREFIX@][HOST]:PORT[-PORT]`. */
function parseRange(
  text: string,
  isDatagram: boolean,
): (Pick<NetworkListener, 'host' | 'family' | 'protocol'> & { first: number; last: number }) | undefined {
  const [prefix = '', type, family = ''] = NETWORK_PREFIX.exec(text) ?? [];
  const [, hostPart = '', first, last = first] =
    /^([^@]*):(\d+)(?:-(\d+))?$/.exec(text.slice(prefix.length)) ?? [];
  if (!(Number(first) >= 1 && Number(last) <= MAX_PORT)) return undefined;
  const address = withoutBrackets(hostPart);
  const wildcard = family === '6' ? '::' : undefined;
  const host = isIPv6(address) ? canonicalIpv6(address) : address;
  return {
    host: ['', '*', '0.0.0.0'].includes(host) ? wildcard : host,
    family,
    protocol: isDatagram || type === 'udp' || type === 'quic' ? 'udp' : 'tcp',
    first: Number(first),
    last: Number(last),
  };
}

export function expand(line: Line, variables: Variables): Line {
  return line.hasVariables ? tokenize(line.text, variables) : line;
}

/** Applies `setenv` and its kin. A variable that they change more than once, or under a condition, isn't known. */
export function variablesOf(sources: readonly Source[], environment: Variables): Variables {
  const values = new Map<string, string | undefined>();
  let isReset = false;
  const lookUp: Variables = (name) => (values.has(name) || isReset ? values.get(name) : environment(name));
  for (const { line, isConditional } of findDirectives(sources, [
    'setenv',
    'presetenv',
    'unsetenv',
    'resetenv',
  ])) {
    const { words, hasVariables } = expand(line, lookUp);
    const [keyword, name = '', value] = words;
    if (keyword === 'resetenv') {
      isReset = true;
      values.clear();
    } else if (keyword === 'unsetenv') for (const unset of words.slice(1)) values.set(unset, undefined);
    else if (isConditional || hasVariables || values.has(name)) values.set(name, undefined);
    else values.set(name, (keyword === 'presetenv' ? lookUp(name) : undefined) ?? value);
  }
  return lookUp;
}

/** The path in `pidfile`, if it is certain. The option `-p` takes precedence over it. */
export function findPidFile(sources: readonly Source[]): { path: string; source: Source } | undefined {
  const [first] = findDirectives(sources, ['pidfile']);
  if (first === undefined || first.isConditional || first.line.hasVariables) return undefined;
  const path = decode(first.line.words[1] ?? '');
  return path.startsWith('/') ? { path, source: first.source } : undefined;
}
