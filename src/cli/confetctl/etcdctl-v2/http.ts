import { diagnoseTlsFailure, type TlsOptions } from '../../../client/index.ts';
import { messageOf, systemCode, withBrackets, withoutBrackets } from '../../../lib/index.ts';
import type { Clock, HttpResponse } from '../../../lib/io/index.ts';
import { findPrivateSocket } from '../../../lib/local-socket/index.ts';
import { HttpTimeoutError, HttpTransport, hostCaOption } from '../../../lib/net/index.ts';
import { RequestError } from './errors.ts';

/** Maximum size of a response; a longer one doesn't fit into a string. */
const MAX_RESPONSE_BYTES = 256 * 1024 * 1024;
const IDLE_TIMEOUT_MS = 5_000;

/** Timeouts in milliseconds; an omitted one doesn't apply. */
interface Timeouts {
  readonly connect?: number;
  /** Until the headers of the response have arrived. */
  readonly headers?: number;
  readonly total?: number;
}

interface SendOptions {
  /** GET by default. */
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly timeouts: Timeouts;
  readonly signal?: AbortSignal | undefined;
}

/** Sends a request and reads its response, of any status. Rejects with a {@link RequestError}. */
export type SendHttp = (url: URL, options: SendOptions) => Promise<HttpResponse>;

function createTransport(tls: () => Promise<TlsOptions>): HttpTransport {
  return new HttpTransport({
    tls: async () => {
      const options = await tls();
      const { ca, cert, key, skipVerify = false } = options;
      return {
        ...(ca && { ca }),
        ...(cert && { cert }),
        ...(key && { key }),
        ...hostCaOption(options),
        rejectUnauthorized: !skipVerify,
      };
    },
    findSocket: ({ hostname, port }) =>
      findPrivateSocket({ host: withoutBrackets(hostname), port: Number(port) }, process.env),
    idleTimeoutMs: IDLE_TIMEOUT_MS,
    maxResponseBytes: MAX_RESPONSE_BYTES,
  });
}

/** Returns a function whose requests share their connections. */
export function httpSender(tls: () => Promise<TlsOptions>, clock: Clock): SendHttp {
  const transport = createTransport(tls);
  return async (url, { method = 'GET', headers = {}, body, timeouts, signal }) => {
    const request = { method, url, headers, body };
    const deadline = new AbortController();
    const timer =
      timeouts.total === undefined ? undefined : clock.schedule(timeouts.total, () => deadline.abort());
    try {
      return await transport.roundTrip(
        { ...request, connectTimeoutMs: timeouts.connect, headersTimeoutMs: timeouts.headers },
        signal === undefined ? deadline.signal : AbortSignal.any([signal, deadline.signal]),
      );
    } catch (error) {
      if (signal?.aborted === true) throw new RequestError('interrupted', { isFinal: true });
      if (deadline.signal.aborted)
        throw new RequestError('context deadline exceeded', { unreachable: true, isFinal: true });
      if (error instanceof HttpTimeoutError) {
        throw error.phase === 'connect'
          ? new RequestError(`dial tcp ${url.host}: i/o timeout`, { unreachable: true })
          : new RequestError(`client: endpoint ${url.origin} exceeded header timeout`);
      }
      const address = { host: withoutBrackets(url.hostname), port: Number(url.port || 443) };
      const diagnosis =
        url.protocol === 'https:' ? await diagnoseTlsFailure(address, await tls(), clock) : undefined;
      if (diagnosis === undefined) throw requestError(error, url);
      throw new RequestError(`${url.origin}: ${diagnosis}`, { unreachable: true });
    } finally {
      timer?.cancel();
    }
  };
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
    const host = withBrackets(String(error.address));
    return new RequestError(`dial tcp ${host}:${String(error.port)}: connect: ${reason}`, { unreachable });
  }
  if (code === 'ENOTFOUND')
    return new RequestError(`dial tcp: lookup ${url.hostname}: no such host`, { unreachable });
  return new RequestError(messageOf(error), { unreachable });
}
