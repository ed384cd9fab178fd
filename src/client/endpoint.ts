import { ConfetdError } from '../lib/index.ts';
import { withoutUserinfo } from '../lib/text/index.ts';

/** The address at which a member serves clients. */
export interface Endpoint {
  /** The endpoint as given, for messages and tables. */
  readonly text: string;
  /** The target for gRPC: `host:port` or `unix:PATH`. */
  readonly target: string;
  /** Undefined for a Unix socket. An IPv6 address has no brackets. */
  readonly address?: { readonly host: string; readonly port: number };
  /** Undefined if the endpoint has no scheme; TLS is then used if certificates are configured. */
  readonly tls: boolean | undefined;
  /** Whether the host is a name, which may resolve to several members. */
  readonly isHostName: boolean;
}

/**
 * Parses `host:port`, `http://host:port`, `https://host:port`, `unix://path` or `unixs://path`; the last two also
 * without their slashes.
 * @throws `usage` if the text is none of these.
 */
export function parseEndpoint(input: string): Endpoint {
  const text = input.trim();
  const [, unixScheme, path] = /^(unixs?):(?:\/\/)?(.+)$/i.exec(text) ?? [];
  // `unix:2379` is a host with a port.
  if (unixScheme !== undefined && !/^unixs?:\d+$/i.test(text))
    return { text, target: `unix:${path}`, tls: unixScheme.toLowerCase() === 'unixs', isHostName: false };
  const [, rawScheme, rest = text] = /^([a-z]+):\/\/(.*)$/i.exec(text) ?? [];
  const scheme = rawScheme?.toLowerCase();
  if (rest.includes('@')) {
    throw new ConfetdError(
      'usage',
      `endpoint ${withoutUserinfo(text)}: a user and password can't be part of the address: pass them with their own flags`,
    );
  }
  if (scheme !== undefined && scheme !== 'http' && scheme !== 'https') {
    throw new ConfetdError(
      'usage',
      `endpoint ${text}: ${rawScheme}:// is not supported: use http://, https:// or host:port`,
    );
  }
  const target = rest.replace(/\/+$/, '');
  const [, ipv6, host = ipv6, port] = /^(?:\[([0-9a-f:.%]+)\]|([^:/\s[\]]+)):(\d{1,5})$/i.exec(target) ?? [];
  if (host === undefined) {
    throw new ConfetdError(
      'usage',
      `endpoint ${JSON.stringify(text)}: expected host:port or http://host:port`,
    );
  }
  const tls = scheme === undefined ? undefined : scheme === 'https';
  return {
    text,
    target,
    address: { host, port: Number(port) },
    tls,
    isHostName: !/^(\[|[\d.]+:)/.test(target),
  };
}
