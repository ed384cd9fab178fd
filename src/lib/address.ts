/** Parses, normalizes and formats network addresses. */

import { isIPv4, isIPv6 } from 'node:net';

/** The TCP address of a server. */
export interface ServerAddress {
  /** A host name in lower case, or an IP address as {@link canonicalHost} returns it. */
  readonly host: string;
  readonly port: number;
}

const MAX_PORT = 65_535;
const MAX_LENGTH = 270;
/** The last label of a host name isn't a number, so that neither `12:30` nor a mistyped IP address passes for an address. */
const HOST_NAME = /^(?:\w[\w-]*\.)*(?!\d+\.?$)\w[\w-]*\.?$/;

/** The shortest spelling of a valid IPv6 address, in hexadecimal groups only. A zone is dropped. */
export function canonicalIpv6(address: string): string {
  return withoutBrackets(new URL(`http://[${address.replace(/%.*/, '')}]`).hostname);
}

/** The one spelling of a host. An IP address is written as Go prints it, so an IPv4-mapped one becomes the IPv4 address. */
export function canonicalHost(host: string): string {
  if (!isIPv6(host)) return host.toLowerCase();
  const address = canonicalIpv6(host);
  const mapped = /^::ffff:(\w+):(\w+)$/.exec(address)?.slice(1);
  const groups = mapped?.map((group) => Number.parseInt(group, 16));
  return groups?.flatMap((group) => [group >> 8, group & 0xff]).join('.') ?? address;
}

/** Puts an IPv6 address in brackets, as a URL or a following port requires, unless the address has them already. */
export function withBrackets(host: string): string {
  return host.includes(':') && !host.startsWith('[') ? `[${host}]` : host;
}

/** Removes the brackets around an IPv6 address, which `URL.hostname` includes and sockets don't accept. */
export function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, '$1');
}

/** Whether a bound address is reachable only from this machine. */
export function isLoopback(address: string): boolean {
  return address === '::1' || /^(?:::ffff:)?127\./.test(address);
}

/** Parses `HOST:PORT` or `[IPV6]:PORT`. The port may be left out if there is a default. Undefined for anything else. */
export function parseServerAddress(text: string, defaultPort?: number): ServerAddress | undefined {
  if (text.length > MAX_LENGTH) return undefined;
  const [, ipv6, name = '', digits] = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d+))?$/.exec(text) ?? [];
  const port = digits === undefined ? (defaultPort ?? 0) : Number(digits);
  const isValid = ipv6 === undefined ? isIPv4(name) || HOST_NAME.test(name) : isIPv6(ipv6);
  return isValid && port >= 1 && port <= MAX_PORT ? { host: canonicalHost(ipv6 ?? name), port } : undefined;
}

/** Returns `HOST:PORT` or `[IPV6]:PORT`. */
export function formatServerAddress({ host, port }: ServerAddress): string {
  return `${withBrackets(host)}:${port}`;
}
