import { ConfetdError, parseUnixUrl, withoutBrackets } from '../../lib/index.ts';

export interface BoundAddress {
  /** As Node's `listen` expects it: no brackets around IPv6. */
  readonly host: string;
  readonly port: number;
  /** The file of a Unix socket. `host` is then only a name for its certificate, and `port` is 0. */
  readonly path?: string;
}

export interface ListenAddress extends BoundAddress {
  readonly tls: boolean;
}

/** An address to listen on, and the flag that configures it. */
export interface ConfiguredAddress extends BoundAddress {
  readonly flag: string;
}

/** The default for a URL without a port: etcd's client port. */
const CLIENT_PORT = 2379;

/**
 * Parses an entry of --listen-client-urls.
 * @throws `usage` unless it is an http:// or https:// URL with only a host and a port, or that of a Unix socket.
 */
export function parseListenUrl(text: string): ListenAddress {
  const unix = parseUnixUrl(text);
  if (unix !== undefined) return { ...unix, port: 0 };
  const match = /^(https?):\/\/(\[[0-9a-fA-F:.]+\]|[^:/?#@[\]\s]+)(?::(\d{1,5}))?\/?$/.exec(text);
  const [, scheme, hostname, portText] = match ?? [];
  const port = portText === undefined ? CLIENT_PORT : Number(portText);
  if (scheme === undefined || hostname === undefined || port > 65535) {
    throw new ConfetdError(
      'usage',
      `${text} is not a URL to listen on: expected http://ADDRESS:PORT, such as http://127.0.0.1:2379, or unix://PATH`,
    );
  }
  // Resolvers may return ::1 first, but clients connect to 127.0.0.1 by default.
  const host = hostname === 'localhost' ? '127.0.0.1' : withoutBrackets(hostname);
  return { host, port, tls: scheme === 'https' };
}

export function isLocalhostUrl(url: string): boolean {
  return /^https?:\/\/localhost(?:[:/]|$)/.test(url);
}

/**
 * Explains an error code of `listen` that may go away once the network is configured. Returns undefined for other
 * codes.
 */
export function unavailableAddressReason(code: string | undefined): string | undefined {
  if (code === 'EADDRNOTAVAIL') return 'no network interface has this address';
  return code === 'ENOTFOUND' || code === 'EAI_AGAIN' ? 'this host name does not resolve' : undefined;
}
