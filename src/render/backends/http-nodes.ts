import { Agent as HttpAgent, request as httpRequest } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import type { Socket } from 'node:net';
import { diagnoseTlsFailure, type Login } from '../../client/index.js';
import { messageOf, systemCode } from '../../lib/index.js';
import type { Clock, HttpResponse } from '../../lib/io/index.js';
import { exchange } from '../../lib/node/index.js';
import { nodeTlsOptions, type TlsProvider } from './tls.js';

export interface HttpRequest {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'LIST';
  /** Path on the node, such as `/v1/kv/a`. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Sent as JSON. */
  readonly body?: unknown;
  /** Says what is wrong with a response after which the next node is tried; undefined for any other. */
  readonly reject?: (answer: HttpAnswer) => string | undefined;
}

export interface HttpAnswer extends HttpResponse {
  /** The node that responded. */
  readonly node: string;
}

export interface HttpOptions {
  /** For nodes that aren't URLs. */
  readonly scheme: string;
  readonly clock: Clock;
  readonly tls: TlsProvider | undefined;
  /** Limits each connection attempt; 5 s by default. */
  readonly dialTimeoutMs?: number | undefined;
  /**
   * For servers that never close idle connections by themselves: keeping them shows a restart between two requests. By
   * default, an idle connection is closed after `dialTimeoutMs`.
   */
  readonly keepsIdle?: boolean;
}

const MAX_ANSWER_BYTES = 256 << 20;
const DIAL_TIMEOUT_MS = 5_000;

/**
 * Sends requests to the nodes of one store over persistent connections: to the node that responded last, and to the
 * next one if it can't be reached. Doesn't use `fetch`, which doesn't support client certificates.
 */
export class HttpNodes {
  readonly #nodes: readonly URL[];
  readonly #http: HttpAgent;
  readonly #https: HttpsAgent;
  readonly #options: HttpOptions;
  readonly #sockets = new WeakSet<Socket>();
  #current = 0;
  #disconnects = 0;

  /** `nodes` are `host:port` or URLs. Fails with a TypeError if a URL is invalid. */
  constructor(nodes: readonly string[], options: HttpOptions) {
    const { scheme, dialTimeoutMs = DIAL_TIMEOUT_MS, keepsIdle = false } = options;
    this.#nodes = nodes.map((node) => new URL(/^[a-z]+:\/\//i.test(node) ? node : `${scheme}://${node}`));
    const kept = { keepAlive: true, timeout: keepsIdle ? 0 : dialTimeoutMs };
    this.#http = new HttpAgent(kept);
    this.#https = new HttpsAgent(kept);
    this.#options = options;
  }

  /** Increases whenever a node fails, or closes an idle connection, as it does when it restarts. */
  get disconnects(): number {
    return this.#disconnects;
  }

  /** Rejects with the error of each node if none responds, or with the signal's reason. */
  async send(request: HttpRequest, signal: AbortSignal): Promise<HttpAnswer> {
    const failures: string[] = [];
    let last: unknown;
    // Concurrent requests move `#current`, and each of them has to try every node.
    const first = this.#current;
    for (const node of [...this.#nodes.slice(first), ...this.#nodes.slice(0, first)]) {
      try {
        const answer = await this.#ask(node, request, signal);
        const rejection = request.reject?.(answer);
        if (rejection === undefined) return answer;
        failures.push(`${node.host}: ${rejection}`);
      } catch (error) {
        if (signal.aborted) throw signal.reason instanceof Error ? signal.reason : error;
        const fault = await this.#tlsFault(node, error);
        if (fault === undefined) last = error;
        failures.push(`${node.host}: ${fault ?? inWords(error)}`);
      }
      this.#disconnects++;
      this.#current = (this.#nodes.indexOf(node) + 1) % this.#nodes.length;
    }
    const advice = last === undefined ? '' : ': start it, or name another with --node';
    throw new Error(failures.join('; ') + advice, { cause: last });
  }

  close(): void {
    this.#http.destroy();
    this.#https.destroy();
  }

  async #ask(node: URL, { method = 'GET', path, headers = {}, body }: HttpRequest, signal: AbortSignal) {
    const secure = node.protocol === 'https:';
    const payload = body === undefined ? undefined : JSON.stringify(body);
    // The agent doesn't share connections between certificates, so a renewed certificate leads to a new connection.
    const tls = secure ? nodeTlsOptions((await this.#options.tls?.()) ?? {}) : {};
    const json = payload === undefined ? {} : { 'content-type': 'application/json' };
    const url = new URL(`${node.pathname.replace(/\/$/, '')}${path}`, node);
    const request = (secure ? httpsRequest : httpRequest)(url, {
      ...tls,
      method,
      headers: { ...headers, ...json },
      agent: secure ? this.#https : this.#http,
      timeout: this.#options.dialTimeoutMs ?? DIAL_TIMEOUT_MS,
      signal,
    });
    // The timeout only applies to connecting: an established connection may be idle for long, because Consul responds
    // only when something has changed.
    request.on('timeout', () => {
      if (request.socket?.connecting === true)
        request.destroy(Object.assign(new Error('no connection in time'), { code: 'ETIMEDOUT' }));
    });
    request.on('socket', (socket) => this.#observe(socket, secure ? this.#https : this.#http));
    return { ...(await exchange(request, payload, MAX_ANSWER_BYTES)), node: node.host };
  }

  #observe(socket: Socket, agent: HttpAgent): void {
    if (this.#sockets.has(socket)) return;
    this.#sockets.add(socket);
    const isIdle = (): boolean => Object.values(agent.freeSockets).some((idle) => idle?.includes(socket));
    const onClose = (): void => {
      if (isIdle()) this.#disconnects++;
    };
    // From version 22 on, Node.js emits only `close` for an idle connection that the server has ended.
    for (const event of ['end', 'error', 'close']) socket.prependListener(event, onClose);
    // An idle connection that times out is closed by the agent, which says nothing about the server.
    socket.prependListener('timeout', () => {
      if (isIdle()) socket.off('close', onClose);
    });
  }

  /** What is wrong with a certificate, if that is why a request has failed. */
  async #tlsFault({ protocol, hostname, port }: URL, error: unknown): Promise<string | undefined> {
    if (protocol !== 'https:' || systemCode(error) === 'ETIMEDOUT') return undefined;
    const address = { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || 443) };
    const tls = (await this.#options.tls?.()) ?? { names: { cert: '--client-cert', ca: '--client-ca-keys' } };
    return await diagnoseTlsFailure(address, tls, this.#options.clock, 'http/1.1');
  }
}

/** The header for HTTP's basic authentication; none without a login. */
export function basicAuthorization(login: Login | undefined): Readonly<Record<string, string>> {
  if (login === undefined) return {};
  return { authorization: `Basic ${Buffer.from(`${login.username}:${login.password}`).toString('base64')}` };
}

/** Encodes each path segment but keeps the slashes. */
export function encoded(path: string): string {
  return path.split('/').map(encodeURIComponent).join('/');
}

function inWords(error: unknown): string {
  const code = systemCode(error) ?? '';
  return WORDS[code] ?? (messageOf(error) || code);
}

const WORDS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'nothing listens there',
  ENOTFOUND: 'no such host',
  ECONNRESET: 'the connection was reset',
};
