import {
  type Backoff,
  backoffMs,
  ConfetdError,
  codeOf,
  FailoverOrder,
  isRemoteEtcdError,
} from '../lib/index.ts';
import { type Clock, type Random, sleep } from '../lib/io/index.ts';
import {
  type CallOptions,
  Connection,
  type ConnectionOptions,
  type Grpc,
  type Method,
  type UserCredentials,
} from './connection.ts';
import { type Endpoint, parseEndpoint } from './endpoint.ts';
import { callError, wasNeverSent } from './errors.ts';
import type { TlsOptions } from './tls-options.ts';

export interface ClientOptions
  extends Pick<
    ConnectionOptions,
    'maxSendBytes' | 'maxReceiveBytes' | 'pingTimeoutMs' | 'createWatchMonitor'
  > {
  /** Members of one cluster: `host:port`, `http://host:port`, `https://host:port` or `unix://path`. */
  readonly endpoints: readonly string[];
  /** Called when an endpoint has failed. A result, which must be valid, replaces the endpoints. Must not reject. */
  readonly findEndpoints?: (() => Promise<readonly string[] | undefined>) | undefined;
  readonly clock: Clock;
  readonly random: Random;
  /** Timeout for finding an endpoint that accepts a connection; 2 s by default. Each one is tried at least once. */
  readonly dialTimeoutMs?: number;
  /**
   * For a server that may still be starting: how long the first connection is waited for, in place of `dialTimeoutMs`.
   * The timeout of a call starts only afterwards. By default, connecting counts toward the timeout of each call.
   */
  readonly startTimeoutMs?: number;
  /** Timeout for each call; 5 s by default. */
  readonly requestTimeoutMs?: number;
  /** Until this monotonic time, a call that has run out of time starts again at another endpoint, if it may be repeated. */
  readonly retryUntilMs?: () => number;
  /** Called before each call. A different object means that the certificates were renewed. */
  readonly tls?: () => Promise<TlsOptions>;
  /** Credentials for etcd's authentication, used to log in on each connection. */
  readonly credentials?: UserCredentials;
  /** Ends the error if no endpoint can be reached: what the user can do about it. */
  readonly connectAdvice?: string;
}

/** Whether a call may be retried: a `write` whose outcome is unknown is never sent again. */
export type CallKind = 'read' | 'write';

const CONNECT_BACKOFF: Backoff = { initialMs: 20, maxMs: 250 };
const RETRY_BACKOFF: Backoff = { initialMs: 20, maxMs: 500 };

interface PoolState {
  readonly endpoints: FailoverOrder<Endpoint>;
  /** By the text of the endpoint. */
  readonly connections: Map<string, Connection>;
  /** The texts of the endpoints that have accepted a connection at some time. */
  readonly reached: Set<string>;
  isClosed: boolean;
}

/** Connections to the members of one cluster. Calls go to one endpoint until it fails, then to the next. */
export class Pool {
  readonly options: ClientOptions & { readonly requestTimeoutMs: number };
  readonly #state: PoolState;
  #grpc: Promise<Grpc> | undefined;

  /** With `shared`, which must have the same endpoints and credentials, both pools use the same connections. */
  constructor(options: ClientOptions, shared?: Pool) {
    this.#state =
      shared === undefined
        ? {
            endpoints: new FailoverOrder(parseEndpoints(options.endpoints), ({ text }) => text),
            connections: new Map(),
            reached: new Set(),
            isClosed: false,
          }
        : shared.#state;
    this.options = { ...options, requestTimeoutMs: options.requestTimeoutMs ?? 5_000 };
    if (this.#state.endpoints.all.length === 0) {
      throw new ConfetdError('usage', 'no endpoint given: use --endpoints host:port');
    }
  }

  /** Returns the channel to an endpoint, whether or not it is connected. */
  async connection(endpoint: Endpoint): Promise<Connection> {
    // Loading takes 33 ms, so it is deferred until flags have been validated; `version` never needs it.
    this.#grpc ??= import('@grpc/grpc-js');
    const grpc = await this.#grpc;
    const tls = await this.options.tls?.();
    const known = this.#state.connections.get(endpoint.text);
    const socketPath = known?.hasFailed === false ? known.socketPath : await privateSocketOf(endpoint);
    if (this.#state.isClosed) throw new ConfetdError('cancelled', 'the client is closed');
    let connection = this.#state.connections.get(endpoint.text);
    if (connection === undefined || connection.tls !== tls || connection.socketPath !== socketPath) {
      // A channel can't switch to renewed certificates. Calls in progress finish on the previous one.
      connection?.close();
      connection = new Connection(grpc, endpoint, { ...this.options, tls, socketPath });
      this.#state.connections.set(endpoint.text, connection);
    }
    return connection;
  }

  /** Returns an established connection. Rejects with `unavailable` and lists the endpoints that were tried. */
  async ready(timeoutMs: number, signal?: AbortSignal): Promise<Connection> {
    const { clock, random, dialTimeoutMs = 2_000, connectAdvice } = this.options;
    const connectTimeoutMs = this.#startTimeoutMs ?? Math.min(dialTimeoutMs, timeoutMs);
    const startMs = clock.monotonicMs();
    const failures = new Map<string, string>();
    const describeFailures = (): string =>
      `can't connect: ${[...failures.values(), ...(connectAdvice === undefined ? [] : [connectAdvice])].join('; ')}`;
    for (let attempt = 0; ; attempt++) {
      const endpoint = this.current;
      const connection = await this.connection(endpoint);
      try {
        await connection.ready(connectTimeoutMs, signal, this.#hasOthers && attempt < this.#count);
        this.#state.reached.add(endpoint.text);
        return connection;
      } catch (error) {
        if (isRejection(error)) throw error;
        if (signal?.aborted !== true) failures.set(endpoint.text, callError(error, endpoint.text).message);
        if (connection.isStalled) this.failOver(connection);
        else this.#advancePast(endpoint);
      }
      if (signal?.aborted === true) {
        const message = failures.size === 0 ? abortReason(signal) : describeFailures();
        throw new ConfetdError('cancelled', message);
      }
      const triedAll = attempt + 1 >= this.#count;
      if (triedAll && clock.monotonicMs() - startMs >= connectTimeoutMs) {
        throw new ConfetdError('unavailable', describeFailures());
      }
      if (triedAll) await sleep(clock, backoffMs(attempt, CONNECT_BACKOFF, random), signal);
    }
  }

  /** Like {@link ready}, for one endpoint and without failover. It is tried again only within `startTimeoutMs`. */
  async readyAt(endpoint: Endpoint, timeoutMs: number, signal?: AbortSignal): Promise<Connection> {
    const { clock, random, startTimeoutMs = 0 } = this.options;
    const waitMs = this.#state.reached.has(endpoint.text) ? 0 : startTimeoutMs;
    const deadlineMs = clock.monotonicMs() + waitMs;
    for (let attempt = 0; ; attempt++) {
      const connection = await this.connection(endpoint);
      try {
        await connection.ready(waitMs || timeoutMs, signal);
        this.#state.reached.add(endpoint.text);
        return connection;
      } catch (error) {
        if (isRejection(error) || signal?.aborted === true || clock.monotonicMs() >= deadlineMs) throw error;
      }
      await sleep(clock, backoffMs(attempt, CONNECT_BACKOFF, random), signal);
    }
  }

  /** The endpoint that currently receives the calls. */
  get current(): Endpoint {
    const [endpoint] = this.#state.endpoints.all;
    if (endpoint === undefined) throw new ConfetdError('usage', 'no endpoint is given');
    return endpoint;
  }

  /**
   * Reports a failed call on this connection: later calls go to another endpoint, or to another address of its host
   * name.
   */
  failOver(from: Connection): void {
    if (from.endpoint.isHostName) this.discard(from);
    this.#advancePast(from.endpoint);
  }

  /** Closes a connection, so that the next call to its endpoint opens a new one. Calls in progress are completed. */
  discard(connection: Connection): void {
    const { text } = connection.endpoint;
    if (this.#state.connections.get(text) !== connection) return;
    this.#state.connections.delete(text);
    connection.close();
  }

  /**
   * Makes one call. A read that fails because the member is unavailable is retried on the next endpoint until its time
   * is up or it is aborted, and then rejects with the last error that a member returned, if there was one. A write is
   * sent again only if it is known to have had no effect.
   *
   * With several endpoints, a member without a leader is left at once. If none has one, only a write to the store goes
   * on asking for a leader, because other calls may need none.
   */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    kind: CallKind,
    options: Partial<CallOptions>,
  ): Promise<Response> {
    const { clock, random, requestTimeoutMs, retryUntilMs } = this.options;
    const { timeoutMs = requestTimeoutMs, signal } = options;
    if (this.#startTimeoutMs !== undefined) await this.ready(timeoutMs, signal);
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const lastMs = Math.max(deadlineMs, (this.#hasOthers && retryUntilMs?.()) || 0);
    const remainingMs = (): number => Math.max(1, Math.min(timeoutMs, lastMs - clock.monotonicMs()));
    const needsLeader = kind === 'write' && method.path.startsWith('/etcdserverpb.');
    /** Kept because "no leader" is more helpful than the timeout of the last, shorter attempt. */
    let lastServerError: unknown;
    for (let attempt = 0; ; attempt++) {
      const skipsLeaderless = this.#hasOthers && (needsLeader || attempt < this.#count);
      let connection: Connection | undefined;
      try {
        connection = await this.ready(remainingMs(), signal);
        return await connection.unary(method, request, {
          ...options,
          ...(skipsLeaderless && { requireLeader: true }),
          timeoutMs: remainingMs(),
          totalTimeoutMs: timeoutMs,
        });
      } catch (error) {
        const code = codeOf(error);
        const hadNoEffect =
          connection === undefined ||
          wasNeverSent(error) ||
          (skipsLeaderless && isRemoteEtcdError(error, 'noLeader'));
        const isRepeatable = kind === 'read' || hadNoEffect;
        // An earlier refusal must not hide that the outcome of a write is unknown.
        const earlier = isRepeatable ? lastServerError : undefined;
        if (signal?.aborted && code === 'cancelled')
          throw earlier ?? (connection ? new ConfetdError('cancelled', abortReason(signal)) : error);
        if (code !== 'unavailable' && code !== 'deadline_exceeded') throw error;
        // An endpoint that doesn't respond may be hung, so retries go to another one.
        if (connection !== undefined) this.failOver(connection);
        const isAnswer = connection !== undefined && code === 'unavailable';
        const delayMs = backoffMs(attempt, RETRY_BACKOFF, random);
        const hasTime = (isAnswer || lastMs > deadlineMs) && lastMs - clock.monotonicMs() > delayMs;
        if (!isRepeatable || !hasTime || signal?.aborted === true)
          throw isAnswer ? error : (earlier ?? error);
        if (isAnswer) lastServerError = error;
        await sleep(clock, delayMs, signal);
      }
    }
  }

  close(): void {
    this.#state.isClosed = true;
    for (const connection of this.#state.connections.values()) connection.close();
    this.#state.connections.clear();
  }

  get #count(): number {
    return this.#state.endpoints.all.length;
  }

  get #hasOthers(): boolean {
    return this.#count > 1;
  }

  /** Undefined once any endpoint has been reached. */
  get #startTimeoutMs(): number | undefined {
    return this.#state.reached.size === 0 ? this.options.startTimeoutMs : undefined;
  }

  #advancePast(endpoint: Endpoint): void {
    const { endpoints, connections } = this.#state;
    endpoints.demote(endpoint);
    void this.options.findEndpoints?.().then((found) => {
      if (found === undefined) return;
      for (const { text } of endpoints.replace(parseEndpoints(found))) {
        connections.get(text)?.close();
        connections.delete(text);
      }
    });
  }
}

/** Removes duplicates, so that the next endpoint is always a different one. */
function parseEndpoints(texts: readonly string[]): readonly Endpoint[] {
  const parsed = texts.filter((text) => text.trim() !== '').map(parseEndpoint);
  const targets = parsed.map(({ target }) => target);
  return parsed.filter(({ target }, index) => targets.indexOf(target) === index);
}

/** Whether the server responded but denied access; the other members would do the same. */
function isRejection(error: unknown): boolean {
  const code = codeOf(error);
  return code !== undefined && !['unavailable', 'cancelled', 'deadline_exceeded'].includes(code);
}

/** Describes why the caller aborted, for example because of its own timeout. */
function abortReason({ reason }: AbortSignal): string {
  return reason instanceof ConfetdError ? reason.message : 'cancelled';
}

async function privateSocketOf({ address }: Endpoint): Promise<string | undefined> {
  // Imported on demand, or the bundler would put it, with files that daemons need, into the client's file.
  const { findPrivateSocket } = await import('../lib/local-socket/index.ts');
  return address && (await findPrivateSocket(address, process.env));
}
