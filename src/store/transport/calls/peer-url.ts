import { ConfetdError, parseUnixUrl, withoutBrackets } from '../../../lib/index.ts';

/** The address in a peer URL. */
export interface PeerAddress {
  /** As Node's `connect` expects it: no brackets around IPv6. */
  readonly host: string;
  readonly port: number;
  /** The file of a Unix socket. `host` is then only the name in its certificate, and `port` is 0. */
  readonly path?: string;
  readonly tls: boolean;
  /** The :authority of the HTTP/2 requests. */
  readonly authority: string;
}

/** etcd's peer port. */
const PEER_PORT = 2380;
const MAX_URL_LENGTH = 1024;

/**
 * Parses a peer URL.
 * @throws `unavailable` if it is invalid, because to callers that means that the member can't be reached.
 */
export function parsePeerUrl(url: string): PeerAddress {
  const unix = url.length > MAX_URL_LENGTH ? undefined : parseUnixUrl(url);
  if (unix !== undefined) return { ...unix, port: 0, authority: unix.host };
  const match = /^(https?):\/\/(\[[0-9a-fA-F:.]+\]|[^:/?#@[\]\s]+)(?::(\d{1,5}))?\/?$/.exec(url);
  const [, scheme, hostname, portText] = match ?? [];
  const port = portText === undefined ? PEER_PORT : Number(portText);
  if (url.length > MAX_URL_LENGTH || scheme === undefined || hostname === undefined || port > 65535) {
    throw new ConfetdError(
      'unavailable',
      `${url.slice(0, MAX_URL_LENGTH)} is not a peer URL: expected http://HOST:PORT or https://HOST:PORT, such as http://10.0.0.1:2380`,
    );
  }
  const host = withoutBrackets(hostname);
  return { host, port, tls: scheme === 'https', authority: `${hostname}:${port}` };
}
