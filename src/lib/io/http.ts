/**
 * The interface through which HTTP requests are sent, so that tests can replace the network. net/http.ts implements
 * it.
 */

export interface HttpRequest {
  readonly method: 'GET' | 'PUT' | 'POST';
  readonly url: URL;
  /** An HTTP proxy for this request, instead of the client's. */
  readonly proxy?: URL | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Sent as an `application/x-www-form-urlencoded` body. */
  readonly form?: Readonly<Record<string, string>>;
  /** Time limit for the whole response, in milliseconds. */
  readonly timeoutMs: number;
  /**
   * Whether to resolve as soon as the first response's headers arrive: redirects aren't followed, and `text` is empty.
   */
  readonly headersOnly?: boolean;
  /** If set, redirects aren't followed either, and the first response is read only up to this length. */
  readonly excerptBytes?: number;
}

export interface HttpResponse {
  readonly status: number;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly text: string;
}

/**
 * Sends a request and follows redirects. Resolves with undefined if the request times out, and rejects if the request
 * fails or the signal aborts.
 */
export type SendHttp = (request: HttpRequest, signal: AbortSignal) => Promise<HttpResponse | undefined>;
