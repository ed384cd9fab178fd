// HAProxy lets two proxies bind one address, without a warning. The kernel then splits the clients between them. With
// `noreuseport`, one proxy gets all clients after a reload, and HAProxy can't start again.

import { canonicalHost, withBrackets } from '../../../../lib/index.ts';
import { decode, type Variables } from '../../../../lib/syntax/index.ts';
import { truncated } from '../../../../lib/text/index.ts';
import { quoted, quotedSetting } from '../../../report/quotes.ts';
import type { ConfigurationFile } from './configuration.ts';
import { nameOf, type Place, type Source } from './document.ts';
import { findListeners, type NetworkListener, type UnixListener } from './listeners.ts';

type Listener = NetworkListener | UnixListener;

const MAX_NAME_LENGTH = 100;

/**
 * Describes, by destination, the addresses that more proxies share after a change than before it. `isIndirect` says
 * whether an address may come from a variable.
 * Misses a `bind` in an `.if` block, or in a file that can't be read.
 */
export function findSharedAddresses(
  before: readonly Source[],
  after: readonly ConfigurationFile[],
  variables: Variables,
  isIndirect: true | undefined,
): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  const read = after.filter(({ isAssumed }) => !isAssumed);
  const shared = [...proxiesByAddress(read, variables)].filter(([, proxies]) => proxies.size > 1);
  if (shared.length === 0) return found;
  const old = proxiesByAddress(before, variables);
  const changed = new Set(read.flatMap(({ change }) => change?.dest ?? []));
  for (const [address, proxies] of shared) {
    const owners = old.get(address) ?? new Map<string, Listener>();
    const ownersFiles = new Set([...owners.values()].map(({ source }) => source.path));
    // The address stays with the proxy that had it, or else with its file, in which that proxy may have been renamed.
    const rank = (listener: Listener): number =>
      owners.has(proxyOf(listener)) ? 0 : ownersFiles.has(listener.source.path) ? 1 : 2;
    const ranked = [...proxies.values()].sort((a, b) => rank(a) - rank(b));
    const [owner] = ranked;
    if (owner === undefined) continue;
    for (const added of ranked.slice(Math.max(1, owners.size))) {
      const own = [added, owner].map(({ source }) => source.path).find((path) => changed.has(path));
      // A file can also open the sockets of other files, with `setenv` or by enabling their `defaults`.
      for (const dest of own === undefined ? changed : [own])
        if (!found.has(dest)) found.set(dest, describe(owner, added, isIndirect));
    }
  }
  return found;
}

/** For each address, one listener of each proxy that binds it. */
function proxiesByAddress(
  sources: readonly Source[],
  variables: Variables,
): ReadonlyMap<string, ReadonlyMap<string, Listener>> {
  const { network, confined, unix } = findListeners(sources, variables);
  const proxies = new Map<string, Map<string, Listener>>();
  for (const listener of [...network, ...confined, ...unix]) {
    const address = addressOf(listener);
    proxies.set(address, (proxies.get(address) ?? new Map()).set(proxyOf(listener), listener));
  }
  return proxies;
}

/** The same text for all spellings of an address. Host names aren't resolved. */
function addressOf(listener: Listener): string {
  if ('path' in listener) return listener.path.replace(/\/(?:\.?\/)+/g, '/');
  const { protocol, host = '0.0.0.0', family, port, scope } = listener;
  // A URL has the same short forms of an IPv4 address as the C library, such as `127.1`.
  const url = `http://${withBrackets(host)}`;
  const isShort = /^\d[\d.]*$/.test(host) && URL.canParse(url);
  const canonical = isShort ? new URL(url).hostname : canonicalHost(host);
  const isName = !/^[\d.]+$|:/.test(canonical);
  return `${protocol} ${canonical} ${isName ? family : ''} ${port} ${scope}`;
}

/** Such as `frontend web`. The sockets of `stats socket` belong to `global`. */
function proxyOf({ section }: Place): string {
  return `${section.kind} ${nameOf(section)}`.trim();
}

function describe(owner: Listener, added: Listener, isIndirect: true | undefined): string {
  const name = (place: Place): string =>
    quoted(decode(truncated(proxyOf(place), MAX_NAME_LENGTH)), place.source.path);
  const origin = { dest: added.source.path, isIndirect };
  const address =
    'path' in added ? quotedSetting(added.path, origin) : `port ${quotedSetting(added.port, origin)}`;
  return `${address} is in use by ${name(owner)} in ${owner.source.path}, so ${name(added)} needs another address`;
}
