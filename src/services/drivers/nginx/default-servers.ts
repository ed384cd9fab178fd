// Which server gets the requests whose host matches no `server_name`: the first of an address, unless one has `default_server`.
import { isIPv6 } from 'node:net';
import type { ServiceWarning } from '../../types.ts';
import { childrenOf, type NginxConfiguration, type NginxStatement } from './configuration.ts';
import { listensOf, parseListen, socketKey } from './listeners.ts';

const MAX_WARNINGS = 100;

/** The HTTP servers of one address. */
interface AddressServers {
  /** As in `0.0.0.0:80`. */
  readonly address: string;
  readonly first: NginxStatement;
  /** The one with `default_server`. */
  stated?: NginxStatement;
  catchAll?: NginxStatement;
}

/**
 * See `Analysis.warnings`. Finds the addresses on which a named server is the default only because it precedes a catch-all
 * server. `before` is undefined if it isn't known. `findDefaultPort` returns the port of a server without `listen`.
 */
export async function findDisplacedCatchAlls(
  before: NginxConfiguration | undefined,
  after: NginxConfiguration,
  findDefaultPort: () => Promise<number | undefined>,
): Promise<readonly ServiceWarning[]> {
  const servers = httpServersOf(after);
  if (!servers.some(isCatchAll)) return [];
  const defaultPort = await findDefaultPort();
  const displaced = [...byAddress(servers, defaultPort)].flatMap(
    ([key, { address, first, stated, catchAll }]) =>
      stated === undefined && catchAll !== undefined && catchAll !== first
        ? { key, address, first, catchAll }
        : [],
  );
  if (displaced.length === 0) return [];
  const old =
    before === undefined || before === after ? undefined : byAddress(httpServersOf(before), defaultPort);
  const warnings = displaced.map(({ key, address, first, catchAll }) => {
    const { stated, first: implicit } = old?.get(key) ?? {};
    const previous = stated ?? implicit;
    const isOwn = previous !== undefined && isCatchAll(previous);
    return {
      text: `"${namesOf(first).find(Boolean)}" comes before the catch-all server in ${after.origins.get(catchAll)}, which no longer gets the requests for other names on ${address}: add default_server to the listen of the server that should get them`,
      // A warning that names a changed file would count as new.
      path: isOwn ? first.dest : undefined,
      fingerprint: `default server of ${key}`,
      isOwn,
    };
  });
  return warnings.sort((a, b) => Number(b.isOwn) - Number(a.isOwn)).slice(0, MAX_WARNINGS);
}

function httpServersOf({ statements }: NginxConfiguration): readonly NginxStatement[] {
  return statements.filter(({ name }) => name === 'http').flatMap((http) => childrenOf(http, 'server'));
}

function namesOf(server: NginxStatement): readonly string[] {
  return childrenOf(server, 'server_name').flatMap(({ args }) => args);
}

/** To nginx, `_` is an ordinary name. No host has it, so by convention it marks the server for all other names. */
function isCatchAll(server: NginxStatement): boolean {
  const names = namesOf(server);
  return names.includes('_') || names.every((name) => name === '');
}

/** The result is by {@link socketKey}. */
function byAddress(
  servers: readonly NginxStatement[],
  defaultPort: number | undefined,
): ReadonlyMap<string, AddressServers> {
  const found = new Map<string, AddressServers>();
  // Most sites have the same few directives.
  const parsed = new Map<string, ReturnType<typeof parseListen>>();
  for (const server of servers)
    for (const { args } of listensOf(server, defaultPort)) {
      const text = args.join(' ');
      const listen = parsed.getOrInsertComputed(text, () => parseListen(args));
      if (listen === undefined) continue;
      const { protocol, host, first: port } = listen;
      const key = socketKey({ protocol, host, port });
      const entry = found.getOrInsertComputed(key, () => ({
        address: `${isIPv6(host) ? `[${host}]` : host}:${port}`,
        first: server,
      }));
      // `default` is the older spelling.
      if (args.includes('default_server') || args.includes('default', 1)) entry.stated = server;
      if (entry.catchAll === undefined && isCatchAll(server)) entry.catchAll = server;
    }
  return found;
}
