import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { type HostRule, ownHosts, refusedHost } from './allowed-hosts.js';
import { type HttpAnswer, json, preset, send, text } from './answer.js';
import { hasBody } from './body.js';
import { isMonitoring } from './open-paths.js';

/** What a browser may ask on behalf of the web sites that its user visits. */
export interface BrowserPolicy {
  /** Web sites whose scripts may use the API, such as `http://example.com`, or `*` for all; by default none. */
  readonly origins?: readonly string[];
  /** The hosts that requests without TLS may be addressed to; by default, {@link ownHosts} without further names. */
  readonly hosts?: HostRule;
}

/** With the site at the end, these headers let scripts of other web sites use the API, as in etcd. */
const CORS = [
  'Access-Control-Allow-Headers',
  'accept, content-type, authorization',
  'Access-Control-Allow-Methods',
  'POST, GET, OPTIONS, PUT, DELETE',
  'Access-Control-Allow-Origin',
];

/**
 * Enforces the policy in front of an HTTP/1 handler. Otherwise, every page that an administrator visits could use a
 * server that only their computer can reach. gRPC needs nothing like it: browsers don't speak HTTP/2 without TLS.
 */
export function guardBrowsers(
  serve: RequestListener,
  { origins = [], hosts = ownHosts([]) }: BrowserPolicy = {},
): RequestListener {
  const allowsAll = origins.includes('*');
  return (request, response) => {
    const { origin = '' } = request.headers;
    const isAllowed = allowsAll || origins.includes(origin);
    if (!allowsAll && origins.length > 0) preset(response, 'Vary', 'Origin');
    if (isAllowed) preset(response, ...CORS, allowsAll ? '*' : origin);
    const host = refusedHost(request, hosts);
    if (host !== undefined && !isMonitoring(request)) respond(request, response, misdirected(host));
    else if (origins.length > 0 && request.method === 'OPTIONS')
      respond(request, response, { status: 200, body: '' });
    else if (!isAllowed && isChangeFromOtherSite(request)) respond(request, response, forbidden(origin));
    else serve(request, response);
  };
}

/** A read needs no refusal: without CORS headers, the browser keeps the response from the script. */
function isChangeFromOtherSite({ method, headers }: IncomingMessage): boolean {
  const { origin, host, 'sec-fetch-site': site } = headers;
  if (origin === undefined || method === 'GET' || method === 'HEAD') return false;
  // Behind a reverse proxy, this server may have another name than the browser knows.
  if (site !== undefined) return site !== 'same-origin';
  return origin !== `http://${host}` && origin !== `https://${host}`;
}

/** Closes the connection if there is a body, because nothing limits its length here. */
function respond(request: IncomingMessage, response: ServerResponse, answer: HttpAnswer): void {
  send(response, hasBody(request) ? { ...answer, headers: { Connection: 'close' } } : answer);
}

function misdirected(host: string): HttpAnswer {
  return text(
    421,
    `confetd: requests to the host name ${JSON.stringify(host)} are refused: use TLS, or list all names and addresses that clients use in --host-whitelist\n`,
  );
}

function forbidden(origin: string): HttpAnswer {
  const message = `confetd: pages of the web site ${origin} may not use this API: add it to --cors if they should`;
  return json(403, { error: message, message, code: 7 });
}
