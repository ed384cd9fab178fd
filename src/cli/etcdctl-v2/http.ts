import { diagnoseTlsFailure, type TlsOptions } from '../../client/index.js';
import { messageOf, systemCode } from '../../lib/index.js';
import type { Clock, HttpResponse } from '../../lib/io/index.js';
import { exchange } from '../../lib/node/index.js';
import { type FailureInfo, RequestError } from './errors.js';

/** Maximum size of a response; a longer one doesn't fit into a string. */
const MAX_RESPONSE_BYTES = 256 * 1024 * 1024;

/** Timeouts in milliseconds; an omitted one doesn't apply. */
export interface Timeouts {
  readonly connect?: number;
  /** Until the headers of the response have arrived. */
  readonly headers?: number;
  readonly total?: number;
}

export interface HttpRequest {
  /** GET by default. */
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly clock: Clock;
  readonly tls: TlsOptions | undefined;
  readonly timeouts: Timeouts;
  readonly signal?: AbortSignal | undefined;
}

/** Sends a request and reads its response, of any status. Rejects with a {@link RequestError}. */
export async function sendHttp(url: URL, options: HttpRequest): Promise<HttpResponse> {
  const { method = 'GET', headers = {}, clock, tls, timeouts, signal } = options;
  const { request } = url.protocol === 'https:' ? await import('node:https') : await import('node:http');
  const { ca, cert, key, skipVerify = false } = tls ?? {};
  const call = request(url, { method, headers, ca, cert, key, rejectUnauthorized: !skipVerify, signal });
  // Destroying a request in the middle of its response raises other errors, so the timeout is remembered.
  let timeoutError: RequestError | undefined;
  const startTimer = (ms: number | undefined, message: string, info?: FailureInfo) =>
    ms === undefined
      ? undefined
      : clock.schedule(ms, () => {
          timeoutError = new RequestError(message, info);
          call.destroy(timeoutError);
        });
  const connectTimer = startTimer(timeouts.connect, `dial tcp ${url.host}: i/o timeout`, {
    unreachable: true,
  });
  const headersTimer = startTimer(timeouts.headers, `client: endpoint ${url.origin} exceeded header timeout`);
  const totalTimer = startTimer(timeouts.total, 'context deadline exceeded', {
    unreachable: true,
    isFinal: true,
  });
  call.once('socket', (socket) => {
    if (socket.connecting) socket.once('connect', () => connectTimer?.cancel());
    else connectTimer?.cancel();
  });
  call.once('response', () => headersTimer?.cancel());
  try {
    return await exchange(call, options.body, MAX_RESPONSE_BYTES);
  } catch (error) {
    if (signal?.aborted === true) throw new RequestError('interrupted', { isFinal: true });
    if (timeoutError !== undefined) throw timeoutError;
    const address = { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port || 443) };
    const diagnosis =
      url.protocol === 'https:' ? await diagnoseTlsFailure(address, tls ?? {}, clock) : undefined;
    if (diagnosis === undefined) throw requestError(error, url);
    throw new RequestError(`${url.origin}: ${diagnosis}`, { unreachable: true });
  } finally {
    for (const timer of [connectTimer, headersTimer, totalTimer]) timer?.cancel();
  }
}

const GO_ERRNO_MESSAGES: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network is unreachable',
  ETIMEDOUT: 'connection timed out',
};

/** Describes a failed connection with Go's error messages, as etcdctl does. */
function requestError(error: unknown, url: URL): RequestError {
  if (error instanceof RequestError) return error;
  // If a name has several addresses, there is an error for each.
  if (error instanceof AggregateError) return requestError(error.errors[0], url);
  const code = systemCode(error);
  const reason = GO_ERRNO_MESSAGES[code ?? ''];
  const unreachable = code !== undefined;
  if (reason !== undefined && error instanceof Error && 'address' in error && 'port' in error) {
    const address = String(error.address);
    const host = address.includes(':') ? `[${address}]` : address;
    return new RequestError(`dial tcp ${host}:${String(error.port)}: connect: ${reason}`, { unreachable });
  }
  if (code === 'ENOTFOUND')
    return new RequestError(`dial tcp: lookup ${url.hostname}: no such host`, { unreachable });
  return new RequestError(messageOf(error), { unreachable });
}
