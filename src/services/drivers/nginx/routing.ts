import { parseServerAddress, runInSlices, type ServerAddress, SliceBudget } from '../../../lib/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import type { Targets } from '../../drain/targets.ts';
import { Unobservable } from '../../drain/unobservable.ts';
import { childrenOf, modulesOf, type NginxConfiguration } from './configuration.ts';
import { ANY, findDestinations } from './destinations.ts';
import type { Selection } from './syntax.ts';

/** What the functions of this file need of a configuration. */
export const ROUTING: Selection = {
  names: /^(?:include|upstream|server|sticky|set|rewrite|break|\w+_pass)$/,
  hasValues: true,
};
const DESTINATIONS_PER_SLICE = 500;
/** A variable after a whole address, which begins the path. */
const AFTER_ADDRESS = /(?<=:\d+|^\d+\.\d+\.\d+\.\d+|\])\0.*/;

/**
 * Returns the places from which nginx sends requests to the targets: a `proxy_pass` or the like that names one, and the
 * upstreams that list one and that such a directive can select.
 * @throws {Unobservable} if a part of the configuration that may be such a place can't be examined.
 */
export async function findRoutes(
  configuration: NginxConfiguration,
  targets: Targets,
  clock: Clock,
): Promise<readonly string[]> {
  const gap = configuration.leftOut ?? configuration.missing;
  if (gap !== undefined) throw new Unobservable(`confetd can't examine ${gap}`);
  const { upstreams, sticky } = upstreamsOf(configuration);
  const routes = new Set<string>();
  const hosts = new Set<string>();
  for await (const { host, address, place, isFixed } of hostsOf(configuration, clock)) {
    hosts.add(host);
    if (address !== undefined && !upstreams.has(host)) {
      const peers = await targets.match(address);
      // With a variable, nginx looks the name up for each request, and the name need not exist.
      if (peers === undefined && isFixed) throw unresolved(address, place);
      if (peers?.length) routes.add(place);
    }
  }
  const isSelected = selectedBy(hosts);
  for (const [name, servers] of upstreams) {
    if (!isSelected(name)) continue;
    for (const [text = '', ...parameters] of servers) {
      // With `drain`, a server gets only the requests that `sticky` binds to it.
      const isDraining = parameters.includes('drain');
      const isOff = parameters.includes('down') || (isDraining && !sticky.has(name));
      const address = isOff ? undefined : parseServerAddress(text, 80);
      if (address === undefined) continue;
      const isSrv = parameters.some((parameter) => parameter.startsWith('service='));
      const peers = isSrv ? undefined : await targets.match(address);
      if (peers === undefined && parameters.includes('resolve'))
        throw new Unobservable(`upstream ${name} gets its servers from a name server of its own`);
      if (peers === undefined) throw unresolved(address, `upstream ${name}`);
      if (peers.length > 0)
        routes.add(`upstream ${name}${isDraining ? ' (its sticky sessions ignore drain)' : ''}`);
    }
  }
  return [...routes];
}

/** All servers of a configuration, whether or not they get requests. */
export async function listServers(
  configuration: NginxConfiguration,
  clock: Clock,
): Promise<readonly ServerAddress[]> {
  const { upstreams } = upstreamsOf(configuration);
  const servers = [...upstreams.values()].flat().flatMap(([text = '']) => parseServerAddress(text, 80) ?? []);
  for await (const { host, address } of hostsOf(configuration, clock))
    if (address !== undefined && !upstreams.has(host)) servers.push(address);
  return servers;
}

/** Tells whether a `proxy_pass` or the like can select an upstream. */
export async function findSelected(
  configuration: NginxConfiguration,
  clock: Clock,
): Promise<(name: string) => boolean> {
  const hosts = new Set<string>();
  for await (const { host } of hostsOf(configuration, clock)) hosts.add(host);
  return selectedBy(hosts);
}

function selectedBy(hosts: ReadonlySet<string>): (name: string) => boolean {
  const prefixes = [...hosts].flatMap((host) => (host.includes(ANY) ? host.slice(0, host.indexOf(ANY)) : []));
  return (name) => hosts.has(name) || prefixes.some((prefix) => name.startsWith(prefix));
}

function unresolved({ host }: ServerAddress, place: string): Unobservable {
  return new Unobservable(`this host can't resolve ${host}, which may be the same server: see ${place}`);
}

/** The hosts to which `proxy_pass` and the like can send requests. A host is an address, or the name of an upstream. */
async function* hostsOf(configuration: NginxConfiguration, clock: Clock) {
  const budget = new SliceBudget(DESTINATIONS_PER_SLICE);
  for (const { url, ...origin } of await runInSlices(findDestinations(configuration), clock)) {
    if (budget.consume(1)) await clock.yield();
    const [, scheme = '', host = ''] = /^(?:([^/]*):\/\/)?([^/?]*)/.exec(url.toLowerCase()) ?? [];
    const address = parseServerAddress(host.replace(AFTER_ADDRESS, ''), scheme.endsWith('s') ? 443 : 80);
    yield { host, address, ...origin };
  }
}

function upstreamsOf(configuration: NginxConfiguration) {
  /** By name, the arguments of their servers. */
  const upstreams = new Map<string, (readonly string[])[]>();
  /** The names of the upstreams that bind sessions to servers. */
  const sticky = new Set<string>();
  for (const upstream of modulesOf(configuration).flatMap((module) => childrenOf(module, 'upstream'))) {
    const name = (upstream.args[0] ?? '').toLowerCase();
    const servers = childrenOf(upstream, 'server').map(({ args }) => args);
    upstreams.set(name, [...(upstreams.get(name) ?? []), ...servers]);
    if (childrenOf(upstream, 'sticky').length > 0) sticky.add(name);
  }
  return { upstreams, sticky };
}
