import { once } from 'node:events';
import { type ClientRequest, request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest, type RequestOptions } from 'node:https';
import type { Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import type { HttpRequest, HttpResponse, SendHttp } from '../io/http.js';
import { serverName } from './server-name.js';

const MAX_BODY_BYTES = 1 << 20;
const MAX_REDIRECTS = 10;

/** Contents of PEM files for https:// URLs. */
export interface ConnectingTls
  extends Pick<ConnectionOptions, 'minVersion' | 'maxVersion' | 'ciphers' | 'checkServerIdentity'> {
  /** CA certificates to verify servers with; by default the system's. */
  readonly ca?: Buffer;
  /** Presented to servers that request a client certificate. */
  readonly cert?: Buffer;
  readonly key?: Buffer;
  /** Whether the server's certificate must be valid; true by default. */
  readonly rejectUnauthorized?: boolean;
}

/** An HTTP client with its own connection for each request, for rare requests. `proxy` is an HTTP proxy. */
export function httpClient(proxy?: URL, tls?: () => Promise<ConnectingTls>): SendHttp {
  return async (request, signal) => {
    const timeout = AbortSignal.timeout(request.timeoutMs);
    try {
      const route = { proxy, tls: (await tls?.()) ?? {} };
      return await follow(request, route, AbortSignal.any([signal, timeout]));
    } catch (error) {
      if (timeout.aborted && !signal.aborted) return undefined;
      throw error;
    }
  };
}

interface Route {
  readonly proxy: URL | undefined;
  readonly tls: ConnectingTls;
}

async function follow(request: HttpRequest, route: Route, signal: AbortSignal): Promise<HttpResponse> {
  let { url } = request;
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const response = await send({ ...request, url }, route, signal);
    const { location } = response.headers;
    const isRedirect = [301, 302, 307, 308].includes(response.status) && typeof location === 'string';
    if (!isRedirect || request.headersOnly === true) return response;
    url = new URL(location, url);
  }
  throw new Error(`more than ${MAX_REDIRECTS} redirects`);
}

async function send(request: HttpRequest, { proxy, tls }: Route, signal: AbortSignal): Promise<HttpResponse> {
  const { method, url, form } = request;
  const body = form === undefined ? undefined : new URLSearchParams(form).toString();
  const headers =
    body === undefined
      ? {}
      : {
          'Content-Type': 'application/x-www-form-urlencoded',
          'Content-Length': Buffer.byteLength(body),
        };
  const options: RequestOptions = { method, headers, signal, agent: false };
  const answerOf = (outgoing: ClientRequest): Promise<HttpResponse> =>
    exchange(outgoing, body, MAX_BODY_BYTES, request.headersOnly);
  if (proxy === undefined) return await answerOf(open(url, { ...options, ...tls }));
  if (url.protocol === 'https:') {
    const socket = await tunnel(proxy, url, signal);
    const host = url.hostname.replace(/^\[|\]$/g, '');
    const createConnection = () => connectTls({ ...tls, socket, host, servername: serverName(host) });
    // Any agent, even `false`, would ignore createConnection and connect directly.
    return await answerOf(open(url, { method, headers, signal, createConnection, defaultPort: 443 }));
  }
  const forwarded = { ...headers, ...authorization(proxy), Host: url.host };
  return await answerOf(open(proxy, { ...options, headers: forwarded, path: url.href }));
}

function open(url: URL, options: RequestOptions): ClientRequest {
  return (url.protocol === 'https:' ? httpsRequest : httpRequest)(url, options);
}

/** Sends the body and reads the response, which may have up to `maxBytes`. */
export function exchange(
  request: ClientRequest,
  body: string | undefined,
  maxBytes: number,
  headersOnly = false,
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    request.on('error', reject);
    request.on('response', (response) => {
      const { statusCode: status = 0, headers } = response;
      if (headersOnly) {
        resolve({ status, headers, text: '' });
        request.destroy();
        return;
      }
      const chunks: Buffer[] = [];
      let size = 0;
      response.on('data', (chunk: Buffer) => {
        size += chunk.length;
        if (size <= maxBytes) chunks.push(chunk);
        else response.destroy(new Error(`the response is longer than ${maxBytes} bytes`));
      });
      response.on('error', reject);
      response.on('end', () => resolve({ status, headers, text: Buffer.concat(chunks).toString() }));
    });
    request.end(body);
  });
}

/** Asks the proxy for a connection to the URL's host, for TLS. */
async function tunnel(proxy: URL, url: URL, signal: AbortSignal): Promise<Socket> {
  const target = `${url.hostname}:${url.port || 443}`;
  const headers = { ...authorization(proxy), Host: target };
  const request = open(proxy, { method: 'CONNECT', path: target, headers, signal, agent: false });
  // Node.js reports each response to CONNECT with this event, whatever its status.
  const [{ statusCode }, socket] = (await once(request.end(), 'connect')) as [IncomingMessage, Socket];
  if (statusCode === 200) return socket;
  socket.destroy();
  throw new Error(`the proxy refused a connection to ${target} with status ${statusCode}`);
}

function authorization({ username, password }: URL): Readonly<Record<string, string>> {
  if (username === '') return {};
  const login = Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`);
  return { 'Proxy-Authorization': `Basic ${login.toString('base64')}` };
}
