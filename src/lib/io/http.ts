export interface HttpRequest {
  readonly method: 'GET' | 'PUT';
  readonly url: URL;
  /** Sent as a form. */
  readonly form?: Readonly<Record<string, string>>;
  /** Time limit for the whole response, in milliseconds. */
  readonly timeoutMs: number;
  /** Resolves as soon as the first response has begun: redirects aren't followed, and `text` is empty. */
  readonly headersOnly?: boolean;
}

export interface HttpResponse {
  readonly status: number;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly text: string;
}

/**
 * Sends a request and follows redirects. Resolves with undefined if the time is up, and rejects if the request fails or
 * the signal aborts.
 */
export type SendHttp = (request: HttpRequest, signal: AbortSignal) => Promise<HttpResponse | undefined>;
