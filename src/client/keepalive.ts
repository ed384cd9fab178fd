import { backoffMs, ConfetdError, messageOf } from '../lib/index.js';
import { sleep, type Timer } from '../lib/io/index.js';
import { type LeaseKeepAliveResponse, LeaseService } from '../proto/generated/etcd_rpc.js';
import type { Connection } from './connection.js';
import { callError } from './errors.js';
import type { Pool } from './pool.js';

export interface KeepAliveOptions {
  readonly id: bigint;
  /** Ends the renewals: {@link keepAlive} then resolves with `stopped`. */
  readonly signal: AbortSignal;
  /** Whether to renew the lease only once. */
  readonly once?: boolean;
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
  let lost = false;
  let hasNewLogin = false;
  for (let attempt = 0; !signal.aborted; attempt++) {
    let connection: Connection | undefined;
    try {
      connection = await pool.ready(requestTimeoutMs, signal);
      return await renewals(connection, pool.options, {
        ...options,
        renewed: (response) => {
          attempt = 0;
          lost = false;
          hasNewLogin = false;
          options.renewed?.(response);
        },
      });
    } catch (error) {
      if (signal.aborted) break;
      // Tokens expire on the server, so one refusal is no outage.
      if (connection?.refusesToken(error) === true && !hasNewLogin) {
        hasNewLogin = true;
        continue;
      }
      if (connection !== undefined) pool.next(connection);
      if (options.once === true) throw error;
      if (!lost) options.lost?.(messageOf(error));
      lost = true;
      await sleep(clock, backoffMs(attempt, { initialMs: 50, maxMs: 1_000 }, random), signal);
    }
  }
  return 'stopped';
}

/**
 * Renews over one stream until the lease has expired; rejects if the stream breaks or the server doesn't respond in
 * time.
 */
function renewals(
  connection: Connection,
  { clock, requestTimeoutMs }: Pool['options'],
  options: KeepAliveOptions,
): Promise<'expired' | 'renewed'> {
  const { id, signal, once } = options;
  const endpoint = connection.endpoint.text;
  return new Promise((resolve, reject) => {
    const stream = connection.duplex(LeaseService.leaseKeepAlive);
    let next: Timer | undefined;
    let patience: Timer | undefined;
    const stop = (): void => {
      next?.cancel();
      patience?.cancel();
      signal.removeEventListener('abort', stop);
      stream.cancel();
    };
    const fail = (error: ConfetdError): void => {
      stop();
      reject(error);
    };
    const send = (): void => {
      const late = `${endpoint} did not answer within ${requestTimeoutMs / 1000}s`;
      patience = clock.schedule(requestTimeoutMs, () => fail(new ConfetdError('deadline_exceeded', late)));
      stream.write({ ID: id });
    };
    signal.addEventListener('abort', stop, { once: true });
    stream.on('data', (response: LeaseKeepAliveResponse) => {
      patience?.cancel();
      if (response.TTL <= 0) {
        stop();
        resolve('expired');
        return;
      }
      options.renewed?.(response);
      if (once === true) {
        stop();
        resolve('renewed');
        return;
      }
      next?.cancel();
      next = clock.schedule((response.TTL * 1000) / 3, send);
    });
    stream.on('error', (error: Error) => fail(callError(error, endpoint)));
    stream.on('end', () => fail(new ConfetdError('unavailable', `${endpoint} ended the stream`)));
    send();
  });
}
