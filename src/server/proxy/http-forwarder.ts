import http, { type ClientRequest } from 'node:http';
import https from 'node:https';
import { messageOf, systemCode } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import { serverName } from '../../lib/net/index.ts';
import { connectError, type PeerTls, parsePeerUrl } from '../../store/transport/index.ts';
import { hasBody } from '../http/body.ts';
import type { IncomingRequest, OutgoingResponse } from '../http/messages.ts';
import { json, send } from '../http/response.ts';
import { type Endpoints, UNRESPONSIVE_MS } from './endpoints.ts';
import { LOOP_DETECTED, type LoopDetector, requestHeaders } from './headers.ts';
import { HttpExchange, type HttpTimeouts } from './http-exchange.ts';
import { READ_ONLY } from './read-only.ts';

export interface HttpForwarderOptions {
  readonly endpoints: Endpoints;
  readonly loopDetector: LoopDetector;
  readonly clock: Clock;
  readonly timeouts: HttpTimeouts;
  readonly tls: (() => Promise<PeerTls>) | undefined;
  readonly readOnly: boolean;
  /** Called when a request ends without a member's response. */
  readonly onDropped: () => void;
}

/** Statuses of a member that can't serve requests now, for example because it has no leader. */
const UNAVAILABLE_STATUSES: ReadonlySet<number> = new Set([500, 503, 504]);

/** Forwards the requests of the v2 API, and other plain paths, to the members over HTTP/1.1, as etcd's proxy does. */
export class HttpForwarder {
  readonly #options: HttpForwarderOptions;
  readonly #exchanges = new Set<HttpExchange>();

  constructor(options: HttpForwarderOptions) {
    this.#options = options;
  }

  readonly serve = (request: IncomingRequest, response: OutgoingResponse): void => {
    response.on('error', () => {});
    request.on('error', () => {});
    const { loopDetector, readOnly } = this.#options;
    const isRead = request.method === 'GET' || request.method === 'HEAD';
    if (loopDetector.isLoop(request.headers.via)) this.#reject(response, 508, LOOP_DETECTED);
    else if (readOnly && !isRead) this.#reject(response, 501, READ_ONLY);
    else {
      this.#forward(request, response, isRead && !hasBody(request)).catch((error: unknown) => {
        // For example a header that Node receives but doesn't send.
        this.#reject(response, 400, `confetd: can't forward this request: ${messageOf(error)}`);
      });
    }
  };

  /** Ends long polls; other requests may complete. */
  close(): void {
    for (const exchange of this.#exchanges) exchange.endLongPoll();
  }

  /**
   * Tries one member after the other. A request that may have changed something is sent only once, unlike in etcd's
   * proxy.
   */
  async #forward(request: IncomingRequest, response: OutgoingResponse, isRetryable: boolean): Promise<void> {
    const { endpoints, timeouts, clock, tls } = this.#options;
    await endpoints.initialized;
    for (const url of endpoints.available) {
      const files = url.startsWith('https:') ? await tls?.() : undefined;
      if (response.destroyed) return;
      const exchange = new HttpExchange(this.#open(url, request, files), { timeouts, clock });
      this.#exchanges.add(exchange);
      const result = await exchange.run(request, response);
      this.#exchanges.delete(exchange);
      if (result.kind === 'abandoned' && result.unresponsiveMs >= UNRESPONSIVE_MS)
        endpoints.deprioritize(url);
      if (result.kind === 'done' && UNAVAILABLE_STATUSES.has(result.status)) endpoints.deprioritize(url);
      if (result.kind !== 'failed') return;
      const { message } = connectError(url, result.error);
      // A member also closes the connection to reject a request, such as one that is too long. If the member is down,
      // the next attempt to connect will show that.
      if (result.wasSent && isConnectionReset(result.error)) endpoints.deprioritize(url);
      else endpoints.markFailed(url, message);
      if (result.wasSent && !isRetryable) {
        this.#reject(response, 502, `confetd: ${message}; the request may have been executed`);
        return;
      }
    }
    this.#reject(response, 503, `confetd: ${endpoints.unavailableReason}`);
  }

  #open(url: string, request: IncomingRequest, files: PeerTls = {}): ClientRequest {
    const { host, port, tls, authority } = parsePeerUrl(url);
    return (tls ? https : http).request({
      host,
      port,
      servername: serverName(host),
      method: request.method,
      path: request.url,
      headers: requestHeaders(request, this.#options.loopDetector, authority),
      agent: false,
      ...files,
    });
  }

  #reject(response: OutgoingResponse, status: number, message: string): void {
    this.#options.onDropped();
    // The rest of the request isn't read.
    send(response, { ...json(status, { message }), headers: { Connection: 'close' } });
  }
}

function isConnectionReset(error: Error): boolean {
  return ['ECONNRESET', 'EPIPE'].includes(systemCode(error) ?? '');
}
