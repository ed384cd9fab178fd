import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { TlsOptions } from '../../client/index.js';
import { diagnoseTlsFailure } from '../../client/index.js';
import { messageOf, systemCode } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';
import { type Reason, RequestError } from './errors.js';

/** Maximum size of a response; a longer one doesn't fit into a string. */
const MAX_RESPONSE_BYTES = 256 * 1024 * 1024;

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** Time limits in milliseconds; without one, there is no limit. */
export interface Limits {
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
  readonly limits: Limits;
  readonly signal?: AbortSignal | undefined;
}

/** Sends a request and reads its response, of any status. Rejects with a {@link RequestError}. */
export async function exchange(url: URL, sent: HttpRequest): Promise<HttpResponse> {
  const { method = 'GET', headers = {}, clock, tls, limits, signal } = sent;
  const { request } = url.protocol === 'https:' ? await import('node:https') : await import('node:http');
  const { ca, cert, key, skipVerify = false } = tls ?? {};
  const call = request(url, { method, headers, ca, cert, key, rejectUnauthorized: !skipVerify, signal });
  // Ending a request that has begun to receive its response causes other errors, too.
  let late: RequestError | undefined;
  const limit = (ms: number | undefined, message: string, reason?: Reason) =>
    ms === undefined
      ? undefined
      : clock.schedule(ms, () => {
          late = new RequestError(message, reason);
          call.destroy(late);
        });
  const connecting = limit(limits.connect, `dial tcp ${url.host}: i/o timeout`, { unreachable: true });
  const waiting = limit(limits.headers, `client: endpoint ${url.origin} exceeded header timeout`);
  const total = limit(limits.total, 'context deadline exceeded', { unreachable: true, final: true });
  call.once('socket', (socket) => {
    if (socket.connecting) socket.once('connect', () => connecting?.cancel());
    else connecting?.cancel();
  });
  try {
    return await new Promise((resolve, reject) => {
      call.on('error', reject);
      call.once('response', (response) => {
        waiting?.cancel();
        const status = response.statusCode ?? 0;
        textOf(response).then((body) => resolve({ status, headers: response.headers, body }), reject);
      });
      call.end(sent.body);
    });
  } catch (error) {
    if (signal?.aborted === true) throw new RequestError('interrupted', { final: true });
    if (late !== undefined) throw late;
    const address = { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port || 443) };
    const fault = url.protocol === 'https:' ? await diagnoseTlsFailure(address, tls ?? {}, clock) : undefined;
    if (fault === undefined) throw requestError(error, url);
    throw new RequestError(`${url.origin}: ${fault}`, { unreachable: true });
  } finally {
    for (const timer of [connecting, waiting, total]) timer?.cancel();
  }
}

async function textOf(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of response) {
    chunks.push(chunk);
    size += chunk.length;
    if (size > MAX_RESPONSE_BYTES) throw new RequestError('the response is larger than 256 MiB');
  }
  return Buffer.concat(chunks).toString('utf8');
}

const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network is unreachable',
  ETIMEDOUT: 'connection timed out',
};

/** Describes a failed connection in Go's words. */
function requestError(error: unknown, url: URL): RequestError {
  if (error instanceof RequestError) return error;
  // If a name has several addresses, there is an error for each.
  if (error instanceof AggregateError) return requestError(error.errors[0], url);
  const code = systemCode(error);
  const reason = REASONS[code ?? ''];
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
