import { isIPv6 } from 'node:net';
import { canonicalIpv6 } from '../../../lib/index.ts';
import { childrenOf, modulesOf, type NginxConfiguration, type NginxStatement } from './configuration.ts';

const HTTP_PORT = 80;
const MAX_PORT = 65_535;
/** Maximum number of ports in all ranges together. */
const MAX_RANGE_PORTS = 65_536;
const ADDRESS = /^(?:\[([^\]]+)\]|([^:[]+))(?::(\d+(?:-\d+)?))?$/;
const PORTS = /^\d+(?:-\d+)?$/;
/** With one of these, an address gets a socket of its own, even if nginx also listens on all addresses. */
const SOCKET_OPTIONS: ReadonlySet<string> = new Set(
  'bind setfib fastopen backlog rcvbuf sndbuf accept_filter deferred ipv6only reuseport multipath so_keepalive'.split(
    ' ',
  ),
);

/** One port of a `listen` directive. */
export interface Listen {
  /** A host name, or an IP address in its canonical form. The wildcards are `0.0.0.0` and `::`. */
  readonly host: string;
  readonly port: number;
  readonly protocol: 'tcp' | 'udp';
  /** Those of its parameters that are in `SOCKET_OPTIONS`; the value is '' if it has none. */
  readonly options: ReadonlyMap<string, string>;
  /** `http`, `stream` or `mail`. */
  readonly module: string;
  readonly statement: NginxStatement;
}

/**
 * Returns the different `listen` directives for IP addresses. An HTTP server without one listens on `defaultPort`, and is
 * left out if that isn't given.
 */
export function findListens(
  configuration: NginxConfiguration,
  isWanted: (statement: NginxStatement) => boolean = () => true,
  defaultPort?: number,
): readonly Listen[] {
  const listens: Listen[] = [];
  const seen = new Set<string>();
  let rangePorts = 0;
  for (const module of modulesOf(configuration))
    for (const server of childrenOf(module, 'server'))
      for (const statement of listensOf(server, module.name === 'http' ? defaultPort : undefined)) {
        if (!isWanted(statement)) continue;
        const text = `${module.name} ${statement.dest} ${statement.args.join(' ')}`;
        const parsed = seen.has(text) ? undefined : parseListen(statement.args);
        seen.add(text);
        if (parsed === undefined) continue;
        const { first, last, ...listen } = parsed;
        rangePorts += last - first;
        for (let port = first; port <= (rangePorts > MAX_RANGE_PORTS ? first : last); port++)
          listens.push({ ...listen, port, module: module.name, statement });
      }
  return listens;
}

/** Returns, by {@link socketKey}, the sockets that nginx opens. Each is the directive that has its options, if any has. */
export function socketsOf(listens: readonly Listen[]): ReadonlyMap<string, Listen> {
  const wildcards = new Set(listens.filter(isWildcard).map((listen) => listen.module + socketKey(listen)));
  const sockets = new Map<string, Listen>();
  for (const listen of listens) {
    const key = socketKey(listen);
    const wildcard = socketKey({ ...listen, host: isIPv6(listen.host) ? '::' : '0.0.0.0' });
    const isShared = key !== wildcard && wildcards.has(listen.module + wildcard);
    if (listen.options.size > 0 || !(isShared || sockets.has(key))) sockets.set(key, listen);
  }
  return sockets;
}

/** Whether nginx may have to open a socket, also a Unix socket. Another spelling of an address counts as a new one. */
export function addsListener(before: NginxConfiguration, after: NginxConfiguration): boolean {
  if (before === after) return false;
  return !after.hasAllChanges || !writtenAddresses(after).isSubsetOf(writtenAddresses(before));
}

function writtenAddresses(configuration: NginxConfiguration): ReadonlySet<string> {
  const listens = modulesOf(configuration).flatMap((module) =>
    childrenOf(module, 'server').flatMap((server) => listensOf(server, HTTP_PORT)),
  );
  return new Set(listens.map(({ args }) => `${protocolOf(args)} ${args[0]}`));
}

function protocolOf(parameters: readonly string[]): Listen['protocol'] {
  return parameters.includes('udp') || parameters.includes('quic') ? 'udp' : 'tcp';
}

export function socketKey({ protocol, host, port }: Pick<Listen, 'protocol' | 'host' | 'port'>): string {
  return `${protocol} ${host} ${port}`;
}

export function isWildcard({ host }: Listen): boolean {
  return host === '0.0.0.0' || host === '::';
}

/** The `listen` directives of a server, or else the one that `defaultPort` implies. */
export function listensOf(
  server: NginxStatement,
  defaultPort: number | undefined,
): readonly NginxStatement[] {
  const stated = childrenOf(server, 'listen');
  if (stated.length > 0 || defaultPort === undefined) return stated;
  return [{ name: 'listen', args: [String(defaultPort)], block: undefined, dest: server.dest }];
}

/** Undefined unless the arguments name an IP address or a host, and its ports from `first` to `last`. */
export function parseListen([address = '', ...parameters]: readonly string[]) {
  const [, ipv6, name = '', ports = String(HTTP_PORT)] =
    ADDRESS.exec(PORTS.test(address) ? `*:${address}` : address) ?? [];
  const [first = 0, last = first] = ports.split('-').map(Number);
  if (ipv6 !== undefined && (!isIPv6(ipv6) || ipv6.includes('%'))) return undefined;
  const host = ipv6 === undefined ? name.replace(/^\*$/, '0.0.0.0') : canonicalIpv6(ipv6);
  if (host === '' || host === 'unix' || first < 1 || last < first || last > MAX_PORT) return undefined;
  const options = new Map<string, string>();
  for (const [option = '', value = ''] of parameters.map((parameter) => parameter.split('=')))
    if (SOCKET_OPTIONS.has(option)) options.set(option, value);
  return { host, first, last, protocol: protocolOf(parameters), options } as const;
}
