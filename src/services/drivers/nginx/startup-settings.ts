// What a reload of nginx doesn't change: it keeps the sockets and the shared memory zones that it already has.
import { hash } from 'node:crypto';
import { isIP } from 'node:net';
import type { ListeningSocket } from '../../os/operating-system.ts';
import type { FileChange } from '../../types.ts';
import type { StartupSettings } from '../driver.ts';
import { modulesOf, type NginxConfiguration, type NginxStatement } from './configuration.ts';
import { isWildcard, type Listen, socketKey } from './listeners.ts';

/** Maximum number of pairs of a new and an old socket that are compared. */
const MAX_COMPARISONS = 10_000;
const KEEPALIVE_PARTS = ['keepidle', 'keepintvl', 'keepcnt'];
/** The options that stay on a socket when they are no longer stated. */
const STICKY_OPTIONS = ['rcvbuf', 'sndbuf', 'fastopen', 'reuseport'];
const LASTING_OPTION = new RegExp(`\\s(?:ipv6only|so_keepalive|${STICKY_OPTIONS.join('|')})\\b`);
const LISTEN = /\blisten\s[^;]{1,500}/g;
const SIZE_UNITS: Readonly<Record<string, number>> = { k: 1 << 10, m: 1 << 20, g: 1 << 30 };

/** By `socketKey`. */
export type Sockets = ReadonlyMap<string, Listen>;

/** A change that a reload rejects and a start accepts, as its two directives. The first shows the setting. */
export type Incompatibility = readonly [NginxStatement, NginxStatement];

/**
 * Finds options of sockets that a reload leaves as they were. `loaded` lists those that an earlier change of `dest` has
 * left, as `SOCKET:OPTION=VALUE`.
 */
export function compareSocketOptions(
  before: Sockets,
  after: Sockets,
  dest: string,
  loaded: string,
): StartupSettings {
  const earlier = new Map(loaded.split(' ').map((entry) => entry.split('=', 2) as [string, string]));
  const left: string[] = [];
  let example = '';
  for (const [key, socket] of after) {
    // `loaded` also counts if the previous file isn't known, as at a retry.
    const old = before.get(key) ?? socket;
    const hasOptions = old.options.size > 0 || socket.options.size > 0;
    const isOwn = hasOptions && (old.statement.dest === dest || socket.statement.dest === dest);
    if (!isOwn && loaded === '') continue;
    const id = hash('sha256', key).slice(0, 16);
    const [current, wanted] = [lastingOptions(isOwn ? old : socket), lastingOptions(socket)];
    for (const option of ['ipv6only', ...STICKY_OPTIONS, 'keepalive', ...KEEPALIVE_PARTS]) {
      const value = earlier.get(`${id}:${option}`) ?? current.get(option);
      const isLeft =
        option === 'ipv6only' ? value !== wanted.get(option) : value === 'on' && !wanted.has(option);
      if (!isLeft) continue;
      left.push(`${id}:${option}=${value}`);
      example ||= quote((old.options.size > socket.options.size ? old : socket).statement);
    }
  }
  return { state: left.length > 0 ? 'different' : 'same', loaded: left.join(' '), example };
}

/**
 * Replaces {@link compareSocketOptions} for a file that couldn't be examined. The result is `unknown` if the text shows that
 * a `listen` directive with such an option has changed, or if an earlier change has left an option.
 */
export function compareUnparsed(file: FileChange, base: 'before' | 'after', loaded: string): StartupSettings {
  const listensOf = (content: Buffer | undefined): ReadonlySet<string> =>
    new Set(
      content
        ?.toString()
        .match(LISTEN)
        ?.filter((text) => LASTING_OPTION.test(text)),
    );
  const [old, wanted] = [listensOf(file[base]), listensOf(file.after)];
  const mayDiffer =
    loaded !== '' ||
    [...old].some((text) => !wanted.has(text)) ||
    [...wanted].some((text) => text.includes('ipv6only') && !old.has(text));
  return { state: mayDiffer ? 'unknown' : 'same', loaded, example: '' };
}

/**
 * The options that a socket keeps. nginx sets `ipv6only` only on a new socket. It sets the others at each reload, but
 * doesn't reset those that are no longer stated.
 */
function lastingOptions({ host, protocol, options }: Listen): ReadonlyMap<string, 'on' | 'off'> {
  const lasting = new Map<string, 'on' | 'off'>();
  if (host === '::') lasting.set('ipv6only', options.get('ipv6only') === 'off' ? 'off' : 'on');
  for (const option of STICKY_OPTIONS)
    if (options.has(option)) lasting.set(option, options.get(option) === '0' ? 'off' : 'on');
  const keepalive = options.get('so_keepalive');
  if (keepalive === undefined || protocol !== 'tcp') return lasting;
  const isOff = keepalive === 'off';
  lasting.set('keepalive', isOff ? 'off' : 'on');
  const parts = keepalive === 'on' ? [] : keepalive.split(':');
  for (const [index, part] of KEEPALIVE_PARTS.entries())
    if (isOff || parts[index]) lasting.set(part, isOff ? 'off' : 'on');
  return lasting;
}

/**
 * nginx binds new sockets before it closes old ones, so a port can't move between all addresses and one. `listeners`
 * returns those that exist, because the old files may not be what the process has loaded.
 */
export async function findOverlappingSockets(
  before: Sockets,
  after: Sockets,
  listeners: () => Promise<readonly ListeningSocket[]>,
): Promise<readonly Incompatibility[]> {
  const added = [...after].filter(([key]) => !before.has(key));
  if (added.length * before.size > MAX_COMPARISONS) return [];
  const pairs = added.flatMap(([, socket]) =>
    [...before]
      .filter(([key, old]) => overlap(socket, old) && !overlap(socket, after.get(key)))
      .map(([key, old]) => ({ key, statements: [socket.statement, old.statement] as const })),
  );
  if (pairs.length === 0) return [];
  const open = new Set(
    (await listeners()).map((listener) => socketKey({ ...listener, host: listener.address })),
  );
  return pairs.filter(({ key }) => open.has(key)).map(({ statements }) => statements);
}

/** nginx lets its UDP sockets overlap, with SO_REUSEADDR. */
function overlap(a: Listen, b: Listen | undefined): boolean {
  if (b === undefined || a.port !== b.port || a.protocol !== 'tcp' || b.protocol !== 'tcp') return false;
  if (a.options.has('reuseport') && b.options.has('reuseport')) return false;
  const covers = (wildcard: Listen, { host }: Listen): boolean =>
    isWildcard(wildcard) &&
    (isIP(host) === isIP(wildcard.host) ||
      (wildcard.host === '::' && wildcard.options.get('ipv6only') === 'off'));
  return covers(a, b) || covers(b, a);
}

/** A zone whose name and size stay is reused, and then has to keep its key, or its directory and levels. */
export function findChangedZones(
  before: NginxConfiguration,
  after: NginxConfiguration,
): readonly Incompatibility[] {
  const old = zonesOf(before);
  return [...zonesOf(after)].flatMap(([id, { layout, statement }]) => {
    const known = old.get(id);
    return known === undefined || known.layout === layout ? [] : [[statement, known.statement] as const];
  });
}

function zonesOf(configuration: NginxConfiguration) {
  const zones = new Map<string, { readonly layout: string; readonly statement: NginxStatement }>();
  for (const module of modulesOf(configuration))
    for (const statement of module.block ?? []) {
      const { name, args } = statement;
      if (!name.endsWith('_zone') && !name.endsWith('_cache_path')) continue;
      const zone = args.find((arg) => /^(?:keys_)?zone=/.test(arg)) ?? '';
      const [, zoneName, digits, unit = ''] = /zone=([^:]+):(\d+)([kmg]?)$/i.exec(zone) ?? [];
      if (zoneName === undefined) continue;
      const bytes = Number(digits) * (SIZE_UNITS[unit.toLowerCase()] ?? 1);
      const [first = ''] = args;
      const layout = name.endsWith('_zone')
        ? first
        : `${first.replace(/\/$/, '')} ${args.findLast((arg) => arg.startsWith('levels='))}`;
      zones.set(`${module.name} ${name} ${zoneName} ${bytes}`, { layout, statement });
    }
  return zones;
}

export function quote({ name, args }: NginxStatement): string {
  return [name, ...args].join(' ');
}
