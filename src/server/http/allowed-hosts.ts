import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { TLSSocket } from 'node:tls';

/** Decides about a host name in lower case, or an IP address without brackets. */
export type HostRule = (host: string) => boolean;

/** The name or address in an authority, without the port. */
const HOST = /^\[?(.*?)\]?(?::\d*)?$/s;
const ABSOLUTE_TARGET = /^[a-z]+:\/\/([^/?]*)/i;

/** Accepts what no web site can own: IP addresses, names without a dot, and the given names of this host. */
export function ownHosts(names: readonly string[]): HostRule {
  const isOwn = listedHosts(['localhost', ...names.filter((name) => name !== '*')]);
  // `name.` is a top-level domain, so it doesn't count as a name without a dot.
  return (host) => !host.includes('.') || isIP(host) !== 0 || isOwn(host);
}

/** Accepts only these names and addresses, in any case and with or without a final dot; with `*`, all. */
export function listedHosts(hosts: readonly string[]): HostRule {
  const normalized = (host: string) => host.toLowerCase().replace(/^\[|[\].]$/g, '');
  const listed = new Set(hosts.map(normalized));
  return (host) => listed.has('*') || listed.has(normalized(host));
}

/**
 * The host that a request is addressed to, if the rule refuses it. A web site can make its own name resolve to this
 * server (DNS rebinding), and then browsers let its scripts use the API. They don't do that over TLS, because the
 * certificate is for another name.
 */
export function refusedHost(
  { socket, headers, url = '' }: IncomingMessage,
  allows: HostRule,
): string | undefined {
  if ((socket as Partial<TLSSocket>).encrypted === true) return undefined;
  // A complete URL as the target replaces the header (RFC 9112, section 3.2.2).
  const authority = ABSOLUTE_TARGET.exec(url)?.[1] ?? headers.host ?? '';
  const host = (HOST.exec(authority)?.[1] ?? authority).toLowerCase();
  return allows(host) ? undefined : host;
}
