import http, { type ClientRequest, type IncomingMessage, type ServerResponse } from 'node:http';
import https from 'node:https';
import { messageOf, systemCode } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';
import { serverName } from '../../lib/node/index.js';
import type { PeerTls } from '../../store/transport/index.js';
import { connectError, parsePeerUrl } from '../../store/transport/index.js';
import { hasBody } from '../http/body.js';
import { json, send } from '../http/response.js';
import type { Endpoints } from './endpoints.js';
import { type Hops, requestHeaders } from './headers.js';
import { Exchange, type HttpTimeouts } from './http-exchange.js';
import { CIRCLE, READ_ONLY } from './words.js';

export interface HttpForwarderOptions {
  readonly endpoints: Endpoints;
  readonly hops: Hops;
  readonly clock: Clock;
  readonly timeouts: HttpTimeouts;
  readonly tls: (() => Promise<PeerTls>) | undefined;
  readonly readOnly: boolean;
  /** Called when a request ends without a member's response. */
  readonly dropped: () => void;
}

/** A member that has been silent for this long when a client gives up is avoided. */
const PATIENCE_MS = 1_000;
/** Statuses of a member that can't serve requests now, for example because it has no leader. */
const UNABLE: ReadonlySet<number> = new Set([500, 503, 504]);

/** Passes HTTP/1.1 requests on to the members, as etcd's proxy does. */
export class HttpForwarder {
  readonly #options: HttpForwarderOptions;
  readonly #exchanges = new Set<Exchange>();

  constructor(options: HttpForwarderOptions) {
    this.#options = options;
  }

  readonly serve = (request: IncomingMessage, response: ServerResponse): void => {
    response.on('error', () => {});
    request.on('error', () => {});
    const { hops, readOnly } = this.#options;
    const isRead = request.method === 'GET' || request.method === 'HEAD';
    if (hops.isCircle(request.headers.via)) this.#refuse(response, 508, CIRCLE);
    else if (readOnly && !isRead) this.#refuse(response, 501, READ_ONLY);
    else {
      this.#forward(request, response, isRead && !hasBody(request)).catch((error: unknown) => {
        // For example a header that Node receives but doesn't send.
        this.#refuse(response, 400, `confetd: can't pass this request on: ${messageOf(error)}`);
      });
    }
  };

  /** Ends the requests that wait for a change; the others are completed. */
  close(): void {
    for (const exchange of this.#exchanges) exchange.endWait();
  }

  /**
   * Tries one member after the other. A request that may have changed something is sent only once, unlike in etcd's
   * proxy.
   */
  async #forward(request: IncomingMessage, response: ServerResponse, mayRepeat: boolean): Promise<void> {
    const { endpoints, timeouts, clock, tls } = this.#options;
    await endpoints.asked;
    for (const url of endpoints.available) {
      const files = url.startsWith('https:') ? await tls?.() : undefined;
      if (response.destroyed) return;
      const exchange = new Exchange(this.#open(url, request, files), { timeouts, clock });
      this.#exchanges.add(exchange);
      const outcome = await exchange.run(request, response);
      this.#exchanges.delete(exchange);
      if (outcome.kind === 'abandoned' && outcome.silentMs >= PATIENCE_MS) endpoints.avoid(url);
      if (outcome.kind === 'done' && UNABLE.has(outcome.status)) endpoints.avoid(url);
      if (outcome.kind !== 'failed') return;
      const { message } = connectError(url, outcome.error);
      // A member also closes the connection to refuse a request, such as one that is too long. If it is gone, the next
      // attempt to connect will tell.
      if (outcome.wasSent && isClosed(outcome.error)) endpoints.avoid(url);
      else endpoints.failed(url, message);
      if (outcome.wasSent && !mayRepeat) {
        this.#refuse(response, 502, `confetd: ${message}; the request may have been carried out`);
        return;
      }
    }
    this.#refuse(response, 503, `confetd: ${endpoints.trouble}`);
  }

  #open(url: string, request: IncomingMessage, files: PeerTls = {}): ClientRequest {
    const { host, port, tls, authority } = parsePeerUrl(url);
    return (tls ? https : http).request({
      host,
      port,
      servername: serverName(host),
      method: request.method,
      path: request.url,
      headers: requestHeaders(request, this.#options.hops, authority),
      agent: false,
      ...files,
    });
  }

  #refuse(response: ServerResponse, status: number, message: string): void {
    this.#options.dropped();
    // The rest of the request isn't read.
    response.setHeader('Connection', 'close');
    send(response, json(status, { message }));
  }
}

function isClosed(error: Error): boolean {
  return ['ECONNRESET', 'EPIPE'].includes(systemCode(error) ?? '');
}
