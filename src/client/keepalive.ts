import { type Backoff, backoffMs, ConfetdError, messageOf } from '../lib/index.ts';
import { sleep, type Timer } from '../lib/io/index.ts';
import { type LeaseKeepAliveResponse, LeaseService } from '../proto/generated/etcd_rpc.ts';
import type { Connection } from './connection.ts';
import { callError } from './errors.ts';
import type { Pool } from './pool.ts';

const RECONNECT_BACKOFF: Backoff = { initialMs: 50, maxMs: 1_000 };

export interface KeepAliveOptions {
  readonly id: bigint;
  /** Stops the renewals: {@link keepAlive} then resolves with `stopped`. */
  readonly signal: AbortSignal;
  /** Whether to renew the lease only once. */
  readonly once?: boolean;
  /** Called after each successful renewal. */
  renewed?(response: LeaseKeepAliveResponse): void;
  /** The stream broke and is being reopened with backoff. Called once per outage. */
  lost?(reason: string): void;
}

/**
 * Renews a lease whenever a third of its TTL has passed, and reopens the stream as needed. Resolves with `expired` when
 * the server has no such lease, `renewed` after a single requested renewal, or `stopped`. Rejects only if `once` is
 * set.
 */
export async function keepAlive(
  pool: Pool,
  options: KeepAliveOptions,
): Promise<'expired' | 'renewed' | 'stopped'> {
  const { clock, random, requestTimeoutMs } = pool.options;
  const { signal } = options;
  let isLost = false;
  let hasRetriedLogin = false;
  for (let attempt = 0; !signal.aborted; attempt++) {
    let connection: Connection | undefined;
    try {
      connection = await pool.ready(requestTimeoutMs, signal);
      return await renewOnStream(connection, pool.options, {
        ...options,
        renewed: (response) => {
          attempt = 0;
          isLost = false;
          hasRetriedLogin = false;
          options.renewed?.(response);
        },
      });
    } catch (error) {
      if (signal.aborted) break;
      // Tokens expire on the server, so a single rejection doesn't count as an outage.
      if (connection?.discardBadToken(error) === true && !hasRetriedLogin) {
        hasRetriedLogin = true;
        continue;
      }
      if (connection !== undefined) pool.failOver(connection);
      if (options.once === true) throw error;
      if (!isLost) options.lost?.(messageOf(error));
      isLost = true;
      await sleep(clock, backoffMs(attempt, RECONNECT_BACKOFF, random), signal);
    }
  }
  return 'stopped';
}

/**
 * Renews over one stream until the lease has expired; rejects if the stream breaks or the server doesn't respond in
 * time.
 */
function renewOnStream(
  connection: Connection,
  { clock, requestTimeoutMs }: Pool['options'],
  options: KeepAliveOptions,
): Promise<'expired' | 'renewed'> {
  const { id, signal, once } = options;
  const endpoint = connection.endpoint.text;
  return new Promise((resolve, reject) => {
    const stream = connection.duplex(LeaseService.leaseKeepAlive);
    /** Waits for the response, and then for the next renewal. */
    let timer: Timer | undefined;
    const stop = (): void => {
      timer?.cancel();
      signal.removeEventListener('abort', stop);
      stream.cancel();
    };
    const fail = (error: ConfetdError): void => {
      stop();
      reject(error);
    };
    const send = (): void => {
      const timeoutMessage = `${endpoint} did not respond within ${requestTimeoutMs / 1000}s`;
      timer = clock.schedule(requestTimeoutMs, () =>
        fail(new ConfetdError('deadline_exceeded', timeoutMessage)),
      );
      stream.write({ ID: id });
    };
    signal.addEventListener('abort', stop, { once: true });
    stream.on('data', (response: LeaseKeepAliveResponse) => {
      timer?.cancel();
      const isAlive = response.TTL > 0;
      if (isAlive) options.renewed?.(response);
      if (isAlive && once !== true) timer = clock.schedule((response.TTL * 1000) / 3, send);
      else {
        stop();
        resolve(isAlive ? 'renewed' : 'expired');
      }
    });
    stream.on('error', (error: Error) => fail(callError(error, endpoint)));
    stream.on('end', () => fail(new ConfetdError('unavailable', `${endpoint} ended the stream`)));
    send();
  });
}
