import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import type { TLSSocket } from 'node:tls';
import { GRPC_STATUS } from '../../lib/index.ts';
import { hasBody } from './body.ts';
import type { HttpHandler, IncomingRequest, OutgoingResponse } from './messages.ts';
import { isMonitoring } from './public-paths.ts';
import { addPresetHeaders, json, type Reply, send, text } from './response.ts';

/** Limits the requests that a browser may send on behalf of the web sites that its user visits. */
export interface BrowserPolicy {
  /** Web sites whose scripts may use the API, such as `http://example.com`, or `*` for all; by default none. */
  readonly origins?: readonly string[];
  /** The hosts that requests without TLS may be addressed to; by default, {@link ownHosts} without further names. */
  readonly hosts?: HostRule;
}

/** etcd's CORS headers, as alternating names and values. The allowed origin is appended as the last value. */
const CORS = [
  'Access-Control-Allow-Headers',
  'accept, content-type, authorization',
  'Access-Control-Allow-Methods',
  'POST, GET, OPTIONS, PUT, DELETE',
  'Access-Control-Allow-Origin',
];

/**
 * Enforces the policy in front of an HTTP handler. Otherwise, every page that an administrator visits could use a
 * server that only their computer can reach. gRPC needs nothing like it: browsers don't speak HTTP/2 without TLS,
 * and with TLS the listener passes every request that has an origin to this handler.
 */
export function enforceBrowserPolicy(
  serve: HttpHandler,
  { origins = [], hosts = ownHosts([]) }: BrowserPolicy = {},
): HttpHandler {
  const allowsAll = origins.includes('*');
  return (request, response) => {
    const { origin = '' } = request.headers;
    const isAllowed = allowsAll || origins.includes(origin);
    if (!allowsAll && origins.length > 0) addPresetHeaders(response, 'Vary', 'Origin');
    if (isAllowed) addPresetHeaders(response, ...CORS, allowsAll ? '*' : origin);
    const host = disallowedHost(request, hosts);
    if (host !== undefined && !isMonitoring(request)) respond(request, response, misdirected(host));
    else if (origins.length > 0 && request.method === 'OPTIONS')
      respond(request, response, { status: 200, body: '' });
    else if (!isAllowed && isCrossSiteWrite(request)) respond(request, response, forbidden(origin));
    else serve(request, response);
  };
}

/** Reads needn't be rejected: without CORS headers, the browser hides the response from the script. */
function isCrossSiteWrite({ method, headers }: IncomingRequest): boolean {
  const { origin, host, 'sec-fetch-site': site } = headers;
  if (origin === undefined || method === 'GET' || method === 'HEAD') return false;
  // Behind a reverse proxy, this server may have another name than the browser knows.
  if (site !== undefined) return site !== 'same-origin';
  return origin !== `http://${host}` && origin !== `https://${host}`;
}

/** Closes the connection if there is a body, because nothing limits its length here. */
function respond(request: IncomingRequest, response: OutgoingResponse, reply: Reply): void {
  send(response, hasBody(request) ? { ...reply, headers: { Connection: 'close' } } : reply);
}

function misdirected(host: string): Reply {
  return text(
    421,
    `confetd: requests to the host name ${JSON.stringify(host)} are rejected: use TLS, or list all names and addresses that clients use in --host-whitelist\n`,
  );
}

function forbidden(origin: string): Reply {
  const message = `confetd: pages of the web site ${origin} may not use this API: add it to --cors if they should`;
  return json(403, { error: message, message, code: GRPC_STATUS.permission_denied });
}

/** Returns whether a host is allowed: a name in lower case, or an IP address without brackets. */
export type HostRule = (host: string) => boolean;

/** The name or address in an authority, without the port. */
const HOST = /^\[?(.*?)\]?(?::\d*)?$/s;
const ABSOLUTE_TARGET = /^[a-z]+:\/\/([^/?]*)/i;

/** A Service or a pod of Kubernetes. The public DNS has neither of these top-level domains. */
const KUBERNETES_NAME = /\.svc(?:\.cluster\.local)?\.?$/;

/**
 * Accepts the hosts that no web site can own: IP addresses, names without a dot, those of Kubernetes, and the given names
 * of this host.
 */
export function ownHosts(names: readonly string[]): HostRule {
  const isOwn = listedHosts(['localhost', ...names.filter((name) => name !== '*')]);
  // `name.` is a top-level domain, so it doesn't count as a name without a dot.
  return (host) => !host.includes('.') || isIP(host) !== 0 || KUBERNETES_NAME.test(host) || isOwn(host);
}

/** Accepts only these names and addresses, in any case and with or without a final dot; with `*`, all. */
export function listedHosts(hosts: readonly string[]): HostRule {
  const normalized = (host: string) => host.toLowerCase().replace(/^\[|[\].]$/g, '');
  const listed = new Set(hosts.map(normalized));
  return (host) => listed.has('*') || listed.has(normalized(host));
}

/**
 * Returns the host that a request is addressed to, if the rule disallows it. A web site can make its own name resolve
 * to this server (DNS rebinding), and browsers then let its scripts use the API. That doesn't work over TLS, because
 * the certificate is for another name.
 */
function disallowedHost(
  { socket, headers, url = '' }: IncomingRequest,
  allows: HostRule,
): string | undefined {
  if ((socket as Partial<TLSSocket>).encrypted === true) return undefined;
  // A complete URL as the target replaces the header (RFC 9112, section 3.2.2).
  const authority = ABSOLUTE_TARGET.exec(url)?.[1] ?? headers.host ?? '';
  const host = (HOST.exec(authority)?.[1] ?? authority).toLowerCase();
  return allows(host) ? undefined : host;
}

/** This host's name, and those that /etc/hosts lists beside it, such as the fully qualified one. DNS isn't queried. */
export async function readHostNames(): Promise<readonly string[]> {
  const name = hostname();
  const lines = (await readFile('/etc/hosts', 'utf8').catch(() => '')).split('\n');
  const entries = lines
    .filter((line) => line.includes(name))
    .map((line) => line.replace(/#.*/, '').trim().split(/\s+/).slice(1));
  return [name, ...entries.filter((names) => names.includes(name)).flat()];
}
