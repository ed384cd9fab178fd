import { isIPv4, isIPv6, SocketAddress } from 'node:net';

/** The TCP address of a server. */
export interface ServerAddress {
  /** A host name in lower case, or an IP address as {@link canonicalHost} returns it. */
  readonly host: string;
  readonly port: number;
}

const MAX_PORT = 65_535;
const MAX_LENGTH = 270;
/** Its last label isn't a number, so that neither `12:30` nor a mistyped IP address passes for an address. */
const HOST_NAME = /^(?:\w[\w-]*\.)*(?!\d+\.?$)\w[\w-]*\.?$/;

/** The one spelling of a host. An IPv4-mapped address becomes the IPv4 address, and a zone is dropped. */
export function canonicalHost(host: string): string {
  if (!isIPv6(host)) return host.toLowerCase();
  const { address } = new SocketAddress({ address: host.replace(/%.*/, ''), family: 'ipv6' });
  return address.replace(/^::ffff:(?=\d+\.)/, '');
}

/** Parses `HOST:PORT` or `[IPV6]:PORT`. The port may be left out if there is a default. Undefined for anything else. */
export function parseServerAddress(text: string, defaultPort?: number): ServerAddress | undefined {
  if (text.length > MAX_LENGTH) return undefined;
  const [, ipv6, name = '', digits] = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d+))?$/.exec(text) ?? [];
  const port = digits === undefined ? (defaultPort ?? 0) : Number(digits);
  const isValid = ipv6 === undefined ? isIPv4(name) || HOST_NAME.test(name) : isIPv6(ipv6);
  return isValid && port >= 1 && port <= MAX_PORT ? { host: canonicalHost(ipv6 ?? name), port } : undefined;
}

export function formatServerAddress({ host, port }: ServerAddress): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
