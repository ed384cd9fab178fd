import { Agent as HttpAgent, request as httpRequest } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { messageOf, systemCode } from '../../base/errors.js';
import type { HttpResponse } from '../../io/http.js';
import { exchange } from '../../io/node/http.js';
import { type LatestTls, nodeTlsOptions } from '../tls.js';

export interface HttpRequest {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'LIST';
  /** Path on the node, such as `/v1/kv/a`. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Sent as JSON. */
  readonly body?: unknown;
}

export interface HttpAnswer extends HttpResponse {
  /** The node that responded. */
  readonly node: string;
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
  readonly #tls: LatestTls | undefined;
  #current = 0;

  /**
   * `nodes` are `host:port` or URLs; `scheme` is used for those without one. `dialTimeoutMs` limits each connection
   * attempt; 5 s by default. Fails with a TypeError if a URL is invalid.
   */
  constructor(
    nodes: readonly string[],
    scheme: string,
    tls: LatestTls | undefined,
    dialTimeoutMs = DIAL_TIMEOUT_MS,
  ) {
    this.#nodes = nodes.map((node) => new URL(/^[a-z]+:\/\//i.test(node) ? node : `${scheme}://${node}`));
    const kept = { keepAlive: true, timeout: dialTimeoutMs };
    this.#http = new HttpAgent(kept);
    this.#https = new HttpsAgent(kept);
    this.#tls = tls;
  }

  /** Rejects with the error of each node if none responds, or with the signal's reason. */
  async send(request: HttpRequest, signal: AbortSignal): Promise<HttpAnswer> {
    const failures: string[] = [];
    let last: unknown;
    for (let tried = 0; tried < this.#nodes.length; tried++) {
      const node = this.#nodes[this.#current];
      if (node === undefined) break;
      try {
        return await this.#ask(node, request, signal);
      } catch (error) {
        if (signal.aborted) throw signal.reason instanceof Error ? signal.reason : error;
        last = error;
        failures.push(`${node.host}: ${inWords(error)}`);
        this.#current = (this.#current + 1) % this.#nodes.length;
      }
    }
    throw new Error(`${failures.join('; ')}: start it, or name another with --node`, { cause: last });
  }

  close(): void {
    this.#http.destroy();
    this.#https.destroy();
  }

  async #ask(node: URL, { method = 'GET', path, headers = {}, body }: HttpRequest, signal: AbortSignal) {
    const secure = node.protocol === 'https:';
    const payload = body === undefined ? undefined : JSON.stringify(body);
    // The agent doesn't share connections between certificates, so a renewed certificate leads to a new connection.
    const tls = secure && this.#tls !== undefined ? nodeTlsOptions(await this.#tls()) : {};
    const json = payload === undefined ? {} : { 'content-type': 'application/json' };
    const url = new URL(`${node.pathname.replace(/\/$/, '')}${path}`, node);
    const request = (secure ? httpsRequest : httpRequest)(url, {
      ...tls,
      method,
      headers: { ...headers, ...json },
      agent: secure ? this.#https : this.#http,
      signal,
    });
    // The timeout only applies to connecting: an established connection may be idle for long, because Consul responds
    // only when something has changed.
    request.on('timeout', () => {
      if (request.socket?.connecting === true)
        request.destroy(Object.assign(new Error('no connection in time'), { code: 'ETIMEDOUT' }));
    });
    return { ...(await exchange(request, payload, MAX_ANSWER_BYTES)), node: node.host };
  }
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
