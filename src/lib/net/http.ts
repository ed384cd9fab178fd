import { once } from 'node:events';
import http, { type ClientRequest, type IncomingMessage } from 'node:http';
import https, { type RequestOptions } from 'node:https';
import type { Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { withoutBrackets } from '../address.ts';
import type { HttpRequest, HttpResponse, SendHttp } from '../io/http.ts';
import { hostCaOption } from './host-cas.ts';
import { serverName } from './server-name.ts';

/*
 * The HTTP/1.1 client, in two layers as in Go's net/http: a transport makes one round trip, and `httpClient` adds
 * redirects and an overall timeout. `fetch` isn't used, because it supports neither client certificates nor proxies.
 * Nor are Node's global agents, which follow the environment's proxies if NODE_USE_ENV_PROXY is set.
 */

const DEFAULT_MAX_RESPONSE_BYTES = 1 << 20;
const MAX_REDIRECTS = 10;
/** Shorter than the time after which firewalls silently drop an idle connection. */
const BURST_IDLE_MS = 1_000;

/** The TLS settings of an outgoing connection. Certificates and keys are in PEM format. */
export interface ClientTlsOptions
  extends Pick<
    ConnectionOptions,
    'minVersion' | 'maxVersion' | 'ciphers' | 'servername' | 'checkServerIdentity' | 'secureContext'
  > {
  /** CA certificates to verify servers with; by default those of Node.js. */
  readonly ca?: Buffer;
  /** Presented to servers that request a client certificate. */
  readonly cert?: Buffer;
  readonly key?: Buffer;
  /** Whether the server's certificate must be valid; true by default. */
  readonly rejectUnauthorized?: boolean;
}

export interface HttpTransportOptions {
  /** Called before each https:// request. Renewed certificates lead to a new connection. */
  readonly tls?: (() => Promise<ClientTlsOptions>) | undefined;
  /** The URL of an HTTP proxy, which may contain credentials. Connections through it aren't reused. */
  readonly proxy?: URL | undefined;
  /** Returns the path of a Unix socket to use in place of a URL's port. */
  readonly findSocket?: (url: URL) => Promise<string | undefined>;
  /** If set, connections are reused, and closed after this much idle time; 0 keeps them open. */
  readonly idleTimeoutMs?: number | undefined;
  /** Whether requests may arrive twice. If one fails on a reused connection, it is then repeated once, on a new one. */
  readonly isIdempotent?: boolean;
  /** 1 MiB by default. */
  readonly maxResponseBytes?: number;
}

export interface TransportRequest
  extends Pick<HttpRequest, 'url' | 'proxy' | 'headersOnly' | 'excerptBytes'> {
  readonly method: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
  /** Limits the time until the TCP connection is established. */
  readonly connectTimeoutMs?: number | undefined;
  /** Limits the time until the headers of the response have arrived. */
  readonly headersTimeoutMs?: number | undefined;
}

/** One of the timeouts of a {@link TransportRequest} has expired. */
export class HttpTimeoutError extends Error {
  readonly code = 'ETIMEDOUT';
  readonly phase: 'connect' | 'headers';

  constructor(phase: 'connect' | 'headers') {
    super(phase === 'connect' ? 'the connection attempt timed out' : 'the request timed out');
    this.phase = phase;
  }
}

/** Sends single requests. It never follows a redirect, so credentials in headers reach only the host that was named. */
export class HttpTransport {
  readonly #options: HttpTransportOptions;
  /** Undefined if connections aren't reused. */
  readonly #agents: { readonly http: http.Agent; readonly https: https.Agent } | undefined;
  readonly #observed = new WeakSet<Socket>();
  #idleDisconnects = 0;

  constructor(options: HttpTransportOptions = {}) {
    const { idleTimeoutMs: timeout } = options;
    this.#options = options;
    if (timeout === undefined) return;
    // A resumed TLS session would skip the check of the server's certificate, which may have expired or been replaced.
    const pooling = { keepAlive: true, timeout, maxCachedSessions: 0 };
    this.#agents = { http: new http.Agent(pooling), https: new https.Agent(pooling) };
  }

  /** Increases whenever a server closes an idle connection, as it does when it restarts. */
  get idleDisconnects(): number {
    return this.#idleDisconnects;
  }

  /**
   * Sends a request and reads the response, whatever its status.
   * @throws {@link HttpTimeoutError}, a system or TLS error, or an Error if the response is too long or the signal
   * aborts.
   */
  async roundTrip(request: TransportRequest, signal?: AbortSignal): Promise<HttpResponse> {
    const { maxResponseBytes = DEFAULT_MAX_RESPONSE_BYTES } = this.#options;
    const outgoing = await this.#open(request, signal);
    const expire = (phase: HttpTimeoutError['phase'], ms: number | undefined) =>
      ms === undefined ? undefined : setTimeout(() => outgoing.destroy(new HttpTimeoutError(phase)), ms);
    const connectTimer = expire('connect', request.connectTimeoutMs);
    const headersTimer = expire('headers', request.headersTimeoutMs);
    outgoing.once('socket', (socket) => {
      if (socket.connecting) socket.once('connect', () => clearTimeout(connectTimer));
      else clearTimeout(connectTimer);
    });
    outgoing.once('response', () => clearTimeout(headersTimer));
    // A server may close a kept connection just as the request is sent. Some announce that with the status 408.
    const mayRepeat = this.#options.isIdempotent === true && outgoing.reusedSocket;
    try {
      const response = await exchange(outgoing, request, maxResponseBytes);
      if (!mayRepeat || response.status !== 408) return response;
    } catch (error) {
      if (!mayRepeat || signal?.aborted) throw error;
    } finally {
      clearTimeout(connectTimer);
      clearTimeout(headersTimer);
    }
    return await new HttpTransport({ ...this.#options, idleTimeoutMs: undefined }).roundTrip(request, signal);
  }

  /** Closes the connections that are kept for reuse, including those with a request in flight. */
  close(): void {
    this.#agents?.http.destroy();
    this.#agents?.https.destroy();
  }

  async #open(request: TransportRequest, signal: AbortSignal | undefined): Promise<ClientRequest> {
    const { method, url, headers, proxy = this.#options.proxy } = request;
    const isSecure = url.protocol === 'https:';
    const tls = isSecure ? await this.#options.tls?.() : undefined;
    const options = { method, headers, signal };
    if (proxy === undefined) {
      const agent = isSecure ? this.#agents?.https : this.#agents?.http;
      const socketPath = await this.#options.findSocket?.(url);
      const outgoing = createRequest(url, { ...tls, ...options, socketPath, agent: agent ?? false });
      if (agent !== undefined) outgoing.once('socket', (socket) => this.#observe(socket, agent));
      return outgoing;
    }
    if (!isSecure) {
      const forwarded = { ...headers, Host: url.host };
      return proxyRequest(proxy, forwarded, { ...options, path: url.href });
    }
    const socket = await openTunnel(proxy, url, { ...tls, signal });
    const host = withoutBrackets(url.hostname);
    const secure = connectTls({ servername: serverName(host), ...tls, socket, host });
    // Node.js 26 fails a request whose socket has unread bytes, even if those belong to the handshake.
    await once(secure, 'secureConnect', { signal }).catch((error: unknown) => {
      secure.destroy();
      throw error;
    });
    // Any agent, even `false`, would ignore createConnection and connect directly.
    return createRequest(url, { ...options, createConnection: () => secure, defaultPort: 443 });
  }

  /** Increments {@link idleDisconnects} if the server closes this connection between two requests. */
  #observe(socket: Socket, agent: http.Agent): void {
    if (this.#observed.has(socket)) return;
    this.#observed.add(socket);
    const isIdle = (): boolean => Object.values(agent.freeSockets).some((idle) => idle?.includes(socket));
    const onClose = (): void => {
      if (isIdle()) this.#idleDisconnects++;
    };
    // Node.js emits only `close` for an idle connection that the server has ended.
    for (const event of ['end', 'error', 'close']) socket.prependListener(event, onClose);
    // An idle connection that times out is closed by the agent, which says nothing about the server.
    socket.prependListener('timeout', () => {
      if (isIdle()) socket.off('close', onClose);
    });
  }
}

/** Returns a client for infrequent requests: each has its own connection, and its response may have up to 1 MiB. */
export function httpClient(proxy?: URL, tls?: () => Promise<ClientTlsOptions>): SendHttp {
  return clientOf(new HttpTransport({ proxy, tls }));
}

/**
 * Returns a client for requests that come in bursts and may arrive twice. A burst shares its connections.
 * By default, the client trusts the host's CAs.
 */
export function burstClient(
  tls = (): Promise<ClientTlsOptions> => Promise.resolve(hostCaOption()),
): SendHttp {
  return clientOf(new HttpTransport({ tls, idleTimeoutMs: BURST_IDLE_MS, isIdempotent: true }));
}

function clientOf(transport: HttpTransport): SendHttp {
  return async (request, signal) => {
    // AbortSignal.timeout can't be cancelled, so each finished request would wake the thread later.
    const expiry = new AbortController();
    const timer = setTimeout(() => expiry.abort(), request.timeoutMs);
    const timeout = expiry.signal;
    try {
      return await followRedirects(transport, withEncodedForm(request), AbortSignal.any([signal, timeout]));
    } catch (error) {
      if (timeout.aborted && !signal.aborted) return undefined;
      throw error;
    } finally {
      clearTimeout(timer);
    }
  };
}

function withEncodedForm({ form, ...request }: HttpRequest): TransportRequest {
  if (form === undefined) return request;
  const headers = { 'Content-Type': 'application/x-www-form-urlencoded' };
  return { ...request, headers, body: new URLSearchParams(form).toString() };
}

async function followRedirects(
  transport: HttpTransport,
  request: TransportRequest,
  signal: AbortSignal,
): Promise<HttpResponse> {
  let { url } = request;
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const response = await transport.roundTrip({ ...request, url }, signal);
    const { location } = response.headers;
    const isRedirect = [301, 302, 307, 308].includes(response.status) && typeof location === 'string';
    if (!isRedirect || request.headersOnly === true || request.excerptBytes !== undefined) return response;
    url = new URL(location, url);
  }
  throw new Error(`more than ${MAX_REDIRECTS} redirects`);
}

function createRequest(url: URL, options: RequestOptions): ClientRequest {
  return (url.protocol === 'https:' ? https : http).request(url, options);
}

/** Sends the body and reads the response, which may have up to `maxBytes`. */
function exchange(
  outgoing: ClientRequest,
  { body, headersOnly = false, excerptBytes }: TransportRequest,
  maxBytes: number,
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    outgoing.on('error', reject);
    outgoing.on('upgrade', (_response, socket) => {
      socket.destroy();
      reject(new Error('the server has switched to another protocol'));
    });
    outgoing.on('response', (response) => {
      const { statusCode: status = 0, headers } = response;
      if (headersOnly) {
        resolve({ status, headers, text: '' });
        outgoing.destroy();
        return;
      }
      const chunks: Buffer[] = [];
      let size = 0;
      response.on('data', (chunk: Buffer) => {
        size += chunk.length;
        if (excerptBytes !== undefined && size > excerptBytes) {
          resolve({ status, headers, text: Buffer.concat([...chunks, chunk], excerptBytes).toString() });
          outgoing.destroy();
        } else if (size <= maxBytes) chunks.push(chunk);
        else response.destroy(new Error(`the response is longer than ${maxBytes} bytes`));
      });
      response.on('error', reject);
      response.on('end', () => resolve({ status, headers, text: Buffer.concat(chunks).toString() }));
    });
    outgoing.end(body);
  });
}

/** Opens a tunnel through the proxy to the URL's host (RFC 9110, section 9.3.6). */
async function openTunnel(proxy: URL, url: URL, options: RequestOptions): Promise<Socket> {
  const target = `${url.hostname}:${url.port || 443}`;
  // Node.js would check the certificate of an https:// proxy for the name in the Host header.
  const servername = serverName(withoutBrackets(proxy.hostname));
  const request = proxyRequest(
    proxy,
    { Host: target },
    { ...options, method: 'CONNECT', path: target, servername },
  );
  // Node.js reports each response to CONNECT with this event, whatever its status.
  const [{ statusCode }, socket] = (await once(request.end(), 'connect')) as [IncomingMessage, Socket];
  if (statusCode === 200) return socket;
  socket.destroy();
  throw new Error(`the proxy refused a connection to ${target} with status ${statusCode}`);
}

function proxyRequest(
  proxy: URL,
  headers: Readonly<Record<string, string>>,
  options: RequestOptions,
): ClientRequest {
  // Node.js would send the credentials of a URL as `Authorization`, which a proxy passes on to the server.
  return createRequest(new URL(proxy.origin), {
    ...options,
    headers: { ...headers, ...proxyAuthorization(proxy) },
    agent: false,
  });
}

function proxyAuthorization({ username, password }: URL): Readonly<Record<string, string>> {
  if (username === '') return {};
  const credentials = Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`);
  return { 'Proxy-Authorization': `Basic ${credentials.toString('base64')}` };
}
