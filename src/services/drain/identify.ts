import { isIP } from 'node:net';
import { formatServerAddress, type ServerAddress, SliceBudget } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import { type Lookups, type Resolver, Targets } from './targets.ts';
import type { Identification, ListedServer, ServerList } from './types.ts';
import { Unobservable } from './unobservable.ts';

const SERVERS_PER_SLICE = 1_000;

/** A drain has host names that the load balancer hasn't resolved, and that haven't been looked up. */
export class UnresolvedNames extends Error {
  readonly names: readonly string[];

  constructor(names: readonly string[], missing: string) {
    super(`DNS hasn't answered for ${missing} yet`);
    this.names = names;
  }
}

interface IdentifyDeps {
  readonly resolver: Resolver;
  readonly clock: Clock;
  readonly lookups?: Lookups | undefined;
}

export function hasHostName({ host }: ServerAddress): boolean {
  return isIP(host) === 0;
}

/**
 * Finds the IP addresses behind the addresses of a drain, and says for which addresses zero connections prove nothing.
 * A host name means what the load balancer has resolved it to. This host's resolver is only the fallback, because the
 * name may point elsewhere by now. `isRunning` is false if the load balancer has no process, so that names don't matter.
 * @throws {Unobservable} if neither can resolve a name; {@link UnresolvedNames} if `lookups` lacks one.
 */
export async function identify(
  addresses: readonly ServerAddress[],
  { servers, hasAllResolved, isRunning }: ServerList & { readonly isRunning: boolean },
  { resolver, clock, lookups }: IdentifyDeps,
  signal: AbortSignal,
): Promise<Identification> {
  const byHost = new Map<string, ListedServer[]>(addresses.map(({ host }) => [withoutRoot(host), []]));
  for (const server of servers) byHost.get(withoutRoot(server.host))?.push(server);

  const listings = addresses.map((address) => {
    const { host, port } = address;
    const named = byHost.get(withoutRoot(host))?.filter((one) => one.port === port || one.port === 0) ?? [];
    return { address, named, told: named.flatMap(({ resolved }) => resolved ?? []) };
  });
  const names = listings.flatMap(({ address, told }) =>
    told.length === 0 && hasHostName(address) ? address.host : [],
  );
  const missing = names.find((name) => !lookups?.has(name));
  if (missing !== undefined) throw new UnresolvedNames(names, missing);

  const found = [];
  for (const { address, named, told } of listings) {
    signal.throwIfAborted();
    const { host, port } = address;
    const hosts =
      told.length > 0
        ? (await Promise.all(told.map((ip) => resolver.addresses(ip)))).flat()
        : (lookups?.get(host) ?? (await resolver.addresses(host)));
    if (hosts.length === 0 && isRunning)
      throw new Unobservable(`this host can't resolve ${host}: name the server by its IP address`);
    const peers = [...new Set(hosts)].map((ip) => ({ host: ip, port }));
    found.push({ address, peers, isNamed: named.length > 0, isTold: told.length > 0 });
  }

  const targets = new Targets(
    found.flatMap(({ peers }) => peers),
    resolver,
  );
  const listed = new Set<string>();
  const backends = new Set<string>();
  const budget = new SliceBudget(SERVERS_PER_SLICE);
  for (const { host, port, backend, resolved = host } of servers) {
    if (budget.consume(1)) await clock.yield();
    signal.throwIfAborted();
    for (const peer of (await targets.match({ host: resolved, port })) ?? []) {
      listed.add(formatServerAddress(peer));
      if (backend !== undefined) backends.add(backend);
    }
  }

  const unlisted: string[] = [];
  const unconfirmed: string[] = [];
  for (const { address, peers, isNamed, isTold } of found) {
    const isListed = isNamed || peers.some((peer) => listed.has(formatServerAddress(peer)));
    if (!isListed) unlisted.push(formatServerAddress(address));
    // A server that is listed without this name may be one whose name a template has resolved.
    if (isRunning && hasHostName(address) && (!hasAllResolved || (isListed && !isTold)))
      unconfirmed.push(formatServerAddress(address));
  }
  return { peers: targets.peers, unlisted, unconfirmed, backends: [...backends] };
}

/** `web1.example.` and `web1.example` are the same name. */
function withoutRoot(host: string): string {
  return host.endsWith('.') ? host.slice(0, -1) : host;
}
