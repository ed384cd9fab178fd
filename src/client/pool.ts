import { backoffMs, ConfetdError, codeOf } from '../lib/index.js';
import type { Random } from '../lib/io/index.js';
import { type Clock, sleep } from '../lib/io/index.js';
import type { Login } from './authenticate.js';
import {
  type CallOptions,
  Connection,
  type ConnectionOptions,
  type Grpc,
  type Method,
} from './connection.js';
import { type Endpoint, parseEndpoint } from './endpoint.js';
import { callError } from './errors.js';
import type { TlsOptions } from './tls-options.js';

export interface ClientOptions extends Pick<ConnectionOptions, 'maxSendBytes' | 'maxReceiveBytes'> {
  /** Members of one cluster: `host:port`, `http://host:port`, `https://host:port` or `unix://path`. */
  readonly endpoints: readonly string[];
  readonly clock: Clock;
  readonly random: Random;
  /** Timeout for finding an endpoint that accepts a connection; 2 s by default. Each one is tried at least once. */
  readonly dialTimeoutMs?: number;
  /** Timeout for each call; 5 s by default. */
  readonly requestTimeoutMs?: number;
  /** Called before each call. A different object means that the certificates were renewed. */
  readonly tls?: () => Promise<TlsOptions>;
  /** Credentials for etcd's authentication, used to log in on each connection. */
  readonly login?: Login;
}

/** Whether a call may be repeated: a `write` whose outcome is unknown is never sent again. */
export type CallKind = 'read' | 'write';

/** The members of one cluster. Calls go to one endpoint until it fails, then to the next. */
export class Pool {
  readonly endpoints: readonly Endpoint[];
  readonly options: ClientOptions & { readonly requestTimeoutMs: number };
  readonly #connections = new Map<string, Connection>();
  #grpc: Promise<Grpc> | undefined;
  #current = 0;
  #closed = false;

  constructor(options: ClientOptions) {
    this.options = { ...options, requestTimeoutMs: options.requestTimeoutMs ?? 5_000 };
    const given = options.endpoints.filter((text) => text.trim() !== '').map(parseEndpoint);
    // Duplicate endpoints are removed, so that the next one is always a different one.
    const targets = given.map(({ target }) => target);
    this.endpoints = given.filter(({ target }, at) => targets.indexOf(target) === at);
    if (this.endpoints.length === 0) {
      throw new ConfetdError('usage', 'no endpoint given: use --endpoints host:port');
    }
  }

  /** Returns the channel to an endpoint, whether or not it is connected. */
  async connection(endpoint: Endpoint): Promise<Connection> {
    // Loading takes 33 ms, so it is deferred until flags have been validated; `version` never needs it.
    this.#grpc ??= import('@grpc/grpc-js');
    const grpc = await this.#grpc;
    const tls = await this.options.tls?.();
    if (this.#closed) throw new ConfetdError('cancelled', 'the client is closed');
    let connection = this.#connections.get(endpoint.text);
    if (connection === undefined || connection.tls !== tls) {
      // A channel can't switch to renewed certificates. Calls in progress finish on the previous one.
      connection?.close();
      connection = new Connection(grpc, endpoint, { ...this.options, tls });
      this.#connections.set(endpoint.text, connection);
    }
    return connection;
  }

  /** Returns an established connection. Rejects with `unavailable` and lists the endpoints that were tried. */
  async ready(timeoutMs: number, signal?: AbortSignal): Promise<Connection> {
    const { clock, random, dialTimeoutMs = 2_000 } = this.options;
    const boundMs = Math.min(dialTimeoutMs, timeoutMs);
    const startMs = clock.monotonicMs();
    const failures = new Map<string, string>();
    for (let attempt = 0; ; attempt++) {
      const endpoint = this.current;
      const connection = await this.connection(endpoint);
      try {
        await connection.ready(boundMs, signal);
        return connection;
      } catch (error) {
        if (isRefusal(error)) throw error;
        if (signal?.aborted !== true) failures.set(endpoint.text, callError(error, endpoint.text).message);
        this.#leave(endpoint);
      }
      if (signal?.aborted === true) {
        const why =
          failures.size === 0 ? reasonOf(signal) : `can't connect: ${[...failures.values()].join('; ')}`;
        throw new ConfetdError('cancelled', why);
      }
      const triedAll = attempt + 1 >= this.endpoints.length;
      if (triedAll && clock.monotonicMs() - startMs >= boundMs) {
        throw new ConfetdError('unavailable', `can't connect: ${[...failures.values()].join('; ')}`);
      }
      if (triedAll) await sleep(clock, backoffMs(attempt, { initialMs: 20, maxMs: 250 }, random), signal);
    }
  }

  /** The endpoint that currently receives the calls. */
  get current(): Endpoint {
    const endpoint = this.endpoints[this.#current];
    if (endpoint === undefined) throw new ConfetdError('usage', 'no endpoint is given');
    return endpoint;
  }

  /**
   * Reports a failed call on this connection: later calls go to another endpoint, or to another address of its host
   * name.
   */
  next(from: Connection): void {
    const { endpoint } = from;
    if (endpoint.named && this.#connections.get(endpoint.text) === from) {
      this.#connections.delete(endpoint.text);
      from.close();
    }
    this.#leave(endpoint);
  }

  /**
   * Makes one call. A read that fails because the member is unavailable is retried on the next endpoint until its time
   * is up, and then rejects with the last error that a member returned, if there was one. A write is sent once: it only
   * skips endpoints that couldn't be connected to.
   */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    kind: CallKind,
    options: Partial<CallOptions>,
  ): Promise<Response> {
    const { clock, random, requestTimeoutMs } = this.options;
    const { timeoutMs = requestTimeoutMs, signal } = options;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const left = (): number => deadlineMs - clock.monotonicMs();
    /** Kept because "no leader" is more helpful than the timeout of the last, shorter attempt. */
    let answer: unknown;
    for (let attempt = 0; ; attempt++) {
      const connection = await this.ready(Math.max(1, left()), signal).catch((error: unknown) => {
        throw codeOf(error) === 'unavailable' ? (answer ?? error) : error;
      });
      try {
        const bounds = { timeoutMs: Math.max(1, left()), limitMs: timeoutMs };
        return await connection.unary(method, request, { ...options, ...bounds });
      } catch (error) {
        const silent = codeOf(error) === 'deadline_exceeded';
        const unavailable = codeOf(error) === 'unavailable';
        // An endpoint that doesn't respond may hang, so retries go to another one.
        if (unavailable || silent) this.next(connection);
        const delayMs = backoffMs(attempt, { initialMs: 20, maxMs: 500 }, random);
        if (silent) throw answer ?? error;
        if (!unavailable || kind === 'write' || left() <= delayMs || signal?.aborted === true) throw error;
        answer = error;
        await sleep(clock, delayMs, signal);
      }
    }
  }

  close(): void {
    this.#closed = true;
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }

  #leave(endpoint: Endpoint): void {
    if (this.current === endpoint) this.#current = (this.#current + 1) % this.endpoints.length;
  }
}

/** Whether the server responded but denied access; the other members would do the same. */
function isRefusal(error: unknown): boolean {
  const code = codeOf(error);
  return code !== undefined && !['unavailable', 'cancelled', 'deadline_exceeded'].includes(code);
}

/** Why the caller gave up, such as its timeout. */
function reasonOf({ reason }: AbortSignal): string {
  return reason instanceof ConfetdError ? reason.message : 'cancelled';
}
