import { type Clock, type HttpResponse, retryFor } from '../../../lib/io/index.ts';
import { goQuote } from '../../output/text.ts';
import { badArguments, explanationOf, RequestError } from './errors.ts';
import type { SendHttp } from './http.ts';

const MAX_REDIRECTS = 10;
/** The server doesn't accept the host name, and hasn't looked at the request. */
const MISDIRECTED = 421;

/** Undefined parameters are omitted. */
export type RequestParameters = Readonly<Record<string, string | Buffer | undefined>>;

export interface ApiRequest {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** Unescaped path, such as `/v2/keys/a b`. */
  readonly path: string;
  readonly query?: RequestParameters;
  readonly form?: RequestParameters;
  readonly json?: object;
  /** Whether only one endpoint may receive the request, because it isn't safe to apply it twice. */
  readonly atMostOnce?: boolean;
  /** Set for a long poll, which has no timeout and is cancelled by this signal instead. */
  readonly signal?: AbortSignal;
}

export interface V2ClientOptions {
  readonly endpoints: readonly string[];
  readonly clock: Clock;
  /** Timeout for the response of one endpoint; 0 means none. */
  readonly timeoutMs: number;
  /** Timeout for a request to all endpoints together. */
  readonly totalTimeoutMs: number;
  readonly sendHttp: SendHttp;
  /** Whether endpoints without a scheme use TLS. */
  readonly hasCertificates: boolean;
  /** Credentials for basic authentication, as `user:password`. */
  readonly credentials: string | undefined;
  /** Receives each request as a curl command. */
  readonly trace: ((line: string) => Promise<void>) | undefined;
}

interface V2Endpoint {
  /** As given, for messages. */
  readonly text: string;
  readonly url: URL;
}

/** A client for etcd's v2 HTTP API. It tries its endpoints in order, starting with the one that responded last. */
export class V2Client {
  readonly #options: V2ClientOptions;
  /** The origins of the endpoints that the user has named. */
  readonly #namedOrigins: readonly string[];
  #endpoints: readonly V2Endpoint[];

  constructor(options: V2ClientOptions) {
    this.#options = options;
    this.#endpoints = options.endpoints.map((text) => parseV2Endpoint(text.trim(), options.hasCertificates));
    this.#namedOrigins = this.#endpoints.map(({ url }) => url.origin);
  }

  get endpoints(): readonly string[] {
    return this.#endpoints.map(({ text }) => text);
  }

  /** Adds endpoints to try after the existing ones. */
  addEndpoints(texts: readonly string[]): void {
    const added = texts.filter((text) => !this.endpoints.includes(text) && URL.canParse(text));
    this.#endpoints = [...this.#endpoints, ...added.map((text) => ({ text, url: new URL(text) }))];
  }

  /**
   * Waits until an endpoint responds, which then is the first to be tried. Also resolves after `timeoutMs`: the next
   * request reports why each endpoint fails.
   */
  async waitForEndpoint(timeoutMs: number): Promise<void> {
    const { clock, sendHttp, totalTimeoutMs } = this.#options;
    const probeAll = async (remainingMs: number): Promise<void> => {
      const done = new AbortController();
      const timeouts = { total: Math.min(remainingMs, totalTimeoutMs) };
      const options = { timeouts, signal: done.signal };
      const probes = this.#endpoints.map(async (endpoint) => {
        await sendHttp(requestUrl(endpoint.url, { method: 'GET', path: '/version' }), options);
        return endpoint;
      });
      this.#prefer(await Promise.any(probes));
      done.abort();
      await Promise.allSettled(probes);
    };
    await retryFor(clock, timeoutMs, probeAll).catch(() => undefined);
  }

  /** Resolves with the first response that isn't a server error. Rejects with a {@link RequestError}. */
  async send(request: ApiRequest): Promise<HttpResponse> {
    const deadlineMs = this.#options.clock.monotonicMs() + this.#options.totalTimeoutMs;
    const errors: RequestError[] = [];
    for (const endpoint of this.#endpoints) {
      try {
        const response = await this.#sendTo(endpoint, request, deadlineMs);
        this.#prefer(endpoint);
        return response;
      } catch (error) {
        if (!(error instanceof RequestError) || error.info.isFinal === true || request.atMostOnce === true)
          throw error;
        errors.push(error);
      }
    }
    const lines = errors.map(({ message }, index) => `error #${index}: ${message}\n`);
    throw new RequestError(`client: etcd cluster is unavailable or misconfigured; ${lines.join('; ')}`, {
      detail: lines.join(''),
      unreachable: errors.every(({ info }) => info.unreachable === true),
    });
  }

  /** Reads a URL that isn't part of the API, such as a member's `/health`. */
  async read(url: string): Promise<string> {
    const { sendHttp, totalTimeoutMs: total } = this.#options;
    const response = await sendHttp(new URL(url), { timeouts: { total } });
    return response.text;
  }

  #prefer(endpoint: V2Endpoint): void {
    this.#endpoints = [endpoint, ...this.#endpoints.filter((other) => other !== endpoint)];
  }

  /** Sends a request to one endpoint and follows its redirects; with a password, only to the named endpoints. */
  async #sendTo(endpoint: V2Endpoint, request: ApiRequest, deadlineMs: number): Promise<HttpResponse> {
    const { clock, sendHttp, trace, timeoutMs, totalTimeoutMs, credentials } = this.#options;
    const { method, signal } = request;
    const { type, body } = requestBody(request);
    const headers = {
      ...(type === undefined ? {} : { 'Content-Type': type }),
      ...(credentials === undefined
        ? {}
        : { Authorization: `Basic ${Buffer.from(credentials).toString('base64')}` }),
    };
    let url = requestUrl(endpoint.url, request);
    for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
      await trace?.(
        `cURL Command: curl -X ${method} ${url.href}${body === '' ? '' : ` -d ${goQuote(body)}`}\n`,
      );
      const total = Math.max(0, deadlineMs - clock.monotonicMs());
      const timeouts =
        signal === undefined
          ? { total, ...(timeoutMs > 0 ? { headers: timeoutMs } : {}) }
          : { connect: totalTimeoutMs };
      const response = await sendHttp(url, { method, headers, body, timeouts, signal });
      if (response.status >= 500) throw serverError(endpoint, response.status);
      if (response.status === MISDIRECTED) throw new RequestError(explanationOf(response));
      if (response.status < 300 || response.status >= 400) return response;
      const { location } = response.headers;
      if (typeof location !== 'string') throw new RequestError('location header not set');
      if (!URL.canParse(location, url.href))
        throw new RequestError(`location header not valid URL: ${location}`);
      url = new URL(location, url);
      if (credentials !== undefined && ![endpoint.url.origin, ...this.#namedOrigins].includes(url.origin)) {
        throw new RequestError(
          `client: ${endpoint.url.origin} redirects to ${url.origin}, which doesn't get the password: if you trust it, add it to --endpoints`,
          { isFinal: true },
        );
      }
    }
    throw new RequestError('client: too many redirects');
  }
}

function parseV2Endpoint(text: string, hasTls: boolean): V2Endpoint {
  const full = /^\w+:\/\//.test(text) ? text : `${hasTls ? 'https' : 'http'}://${text}`;
  if (!/^https?:/i.test(full) || !URL.canParse(full)) {
    throw badArguments(`endpoint ${JSON.stringify(text)}: expected http://host:port or https://host:port`);
  }
  return { text: full, url: new URL(full) };
}

function requestUrl(endpoint: URL, { path, query = {} }: ApiRequest): URL {
  const url = new URL(endpoint);
  url.pathname = endpoint.pathname.replace(/\/$/, '') + encodeURI(path).replace(/[?#]/g, encodeURIComponent);
  url.search = encode(query);
  return url;
}

function requestBody({ form, json }: ApiRequest): { readonly type?: string; readonly body: string } {
  if (json !== undefined) return { type: 'application/json', body: JSON.stringify(json) };
  if (form !== undefined) return { type: 'application/x-www-form-urlencoded', body: encode(form) };
  return { body: '' };
}

/** Encodes parameters as Go does: sorted, and byte by byte, because a value needn't be UTF-8. */
function encode(parameters: RequestParameters): string {
  return Object.entries(parameters)
    .flatMap(([name, value]) => (value === undefined ? [] : [`${name}=${escapeBytes(value)}`]))
    .sort()
    .join('&');
}

function escapeBytes(value: string | Buffer): string {
  return Buffer.from(value)
    .toString('latin1')
    .replace(/[^\w.~-]/g, (byte) =>
      byte === ' ' ? '+' : `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
    );
}

function serverError({ text }: V2Endpoint, status: number): RequestError {
  return new RequestError(
    status === 500 || status === 503
      ? `client: etcd member ${text} has no leader`
      : `client: etcd member ${text} returns server error [${status}]`,
  );
}
