/** The address in a `unix://` or `unixs://` URL. */
export interface UnixAddress {
  /** The socket's file. It starts with `/` or `./`, so that Node.js never takes it for a port. */
  readonly path: string;
  /** The name for TLS and for HTTP's Host header: HOST in a path of the form HOST:PORT, otherwise `localhost`. */
  readonly host: string;
  readonly tls: boolean;
}

/**
 * Parses the URL of a Unix socket as etcd does: everything after the scheme is the path, so `unix://localhost:2379` is the
 * file `localhost:2379` in the working directory. Returns undefined for other URLs, and for abstract sockets (`@NAME`),
 * which any account could take.
 */
export function parseUnixUrl(url: string): UnixAddress | undefined {
  const [, scheme, path] = /^(unixs?):\/\/([^@?#\s\p{Cc}][^?#\s\p{Cc}]*)$/u.exec(url) ?? [];
  if (path === undefined) return undefined;
  const [, host = 'localhost'] = /^([\w.-]+):\d+$/.exec(path) ?? [];
  return { path: /^\.?\//.test(path) ? path : `./${path}`, host, tls: scheme === 'unixs' };
}

/** Whether a URL of a member asks for TLS. */
export function isTlsUrl(url: string): boolean {
  return /^(?:https|unixs):\/\//.test(url);
}
