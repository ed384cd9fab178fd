import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import type {
  ClientDuplexStream,
  Client as GrpcClient,
  Metadata,
  ServiceError,
  VerifyOptions,
} from '@grpc/grpc-js';
import { ConfetdError, changeMessageHeaders, codeOf, parseUnixUrl, USER_HEADER } from '../lib/index.ts';
import type { Clock } from '../lib/io/index.ts';
import { hostCaOption } from '../lib/net/index.ts';
import { AuthService, MaintenanceService } from '../proto/generated/etcd_rpc.ts';
import type { Endpoint } from './endpoint.ts';
import { callError } from './errors.ts';
import { diagnoseTlsFailure } from './tls-diagnosis.ts';
import type { TlsOptions } from './tls-options.ts';
import { WatchMonitor } from './watch-monitor.ts';

export type Grpc = typeof import('@grpc/grpc-js');

/** A method of a generated service; the codec may decode only some of the fields. */
export interface Method<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (request: Request) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response;
}

export interface CallOptions {
  readonly timeoutMs: number;
  /** The caller's whole timeout, for error messages, if `timeoutMs` is only the remainder of it. */
  readonly totalTimeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Whether a member without a leader rejects the call immediately instead of letting it wait. */
  readonly requireLeader?: boolean;
  /** The message of the change that the call makes. */
  readonly message?: string;
}

/** Credentials of an etcd user. */
export interface UserCredentials {
  readonly username: string;
  readonly password: string;
}

export interface ConnectionOptions {
  /** Maximum size of a request, in bytes; by default, only the server limits it. */
  readonly maxSendBytes?: number | undefined;
  /** Maximum size of a response, in bytes. */
  readonly maxReceiveBytes?: number | undefined;
  /** How long the answer to a ping may take before the connection is dropped. */
  readonly pingTimeoutMs?: number;
  /** Replaces the monitor that probes the watches of a connection. */
  readonly createWatchMonitor?: () => WatchMonitor;
  readonly tls?: TlsOptions | undefined;
  readonly clock: Clock;
  readonly credentials?: UserCredentials | undefined;
  /** The private socket to use in place of the endpoint's port. */
  readonly socketPath?: string | undefined;
}

/** A channel to one endpoint, which connects and logs in on first use. */
export class Connection {
  readonly endpoint: Endpoint;
  readonly tls: TlsOptions | undefined;
  readonly socketPath: string | undefined;
  readonly watches: WatchMonitor;
  readonly #grpc: Grpc;
  readonly #client: GrpcClient;
  readonly #clock: Clock;
  readonly #credentials: UserCredentials | undefined;
  /** The token from the login; empty if the server requires none, undefined before the login. */
  #token: string | undefined;
  #loggingIn: Promise<void> | undefined;
  /** When a wait for the channel first failed since it was last connected. */
  #stalledSinceMs: number | undefined;

  constructor(grpc: Grpc, endpoint: Endpoint, options: ConnectionOptions) {
    const {
      tls,
      clock,
      credentials,
      maxSendBytes = MAX_MESSAGE_BYTES,
      maxReceiveBytes = MAX_MESSAGE_BYTES,
      pingTimeoutMs = PING_TIMEOUT_MS,
    } = options;
    this.endpoint = endpoint;
    this.tls = tls;
    this.socketPath = options.socketPath;
    this.watches = options.createWatchMonitor?.() ?? new WatchMonitor(clock);
    // grpc-js would print some errors to standard error, such as a malformed header of a response.
    grpc.setLogVerbosity(grpc.logVerbosity.NONE);
    this.#grpc = grpc;
    this.#clock = clock;
    this.#credentials = credentials;
    const target = this.socketPath === undefined ? endpoint.target : `unix:${this.socketPath}`;
    this.#client = new grpc.Client(target, channelCredentials(grpc, endpoint, tls), {
      ...CHANNEL_OPTIONS,
      'grpc.keepalive_timeout_ms': pingTimeoutMs,
      'grpc.max_receive_message_length': maxReceiveBytes,
      'grpc.max_send_message_length': maxSendBytes,
      ...(ipAddress(endpoint) === undefined ? {} : { 'grpc.ssl_target_name_override': SNI_FOR_IP_ADDRESSES }),
    });
  }

  /**
   * Resolves when the channel is connected and logged in. Rejects with `unavailable` when the connection fails or after
   * `timeoutMs`, with `cancelled` when the signal aborts, and with the server's error if it rejects the login.
   * `requireLeader` applies to the login.
   */
  async ready(timeoutMs: number, signal?: AbortSignal, requireLeader = false): Promise<void> {
    await this.#connect(timeoutMs, signal);
    if (this.#credentials === undefined || this.#token !== undefined) return;
    // Concurrent calls share one login, because it costs the server a slow hash.
    const options = { timeoutMs: Math.max(timeoutMs, MIN_LOGIN_TIMEOUT_MS), requireLeader };
    this.#loggingIn ??= this.#logIn(this.#credentials, options).finally(() => {
      this.#loggingIn = undefined;
    });
    await this.#loggingIn;
  }

  /** Whether the last attempt to connect has failed. */
  get hasFailed(): boolean {
    return this.#stalledSinceMs !== undefined;
  }

  /** Whether connecting has failed for a while. gRPC doesn't look up a host name again while an attempt hangs. */
  get isStalled(): boolean {
    return (
      this.#stalledSinceMs !== undefined && this.#clock.monotonicMs() - this.#stalledSinceMs >= MAX_STALL_MS
    );
  }

  async #logIn({ username, password }: UserCredentials, options: CallOptions): Promise<void> {
    try {
      const request = { name: username, password };
      const { token } = await this.#call(AuthService.authenticate, request, options);
      this.#token = token;
    } catch (error) {
      // As in etcd's client, no token is needed if authentication is disabled.
      if (!isAuthDisabled(error)) throw error;
      this.#token = '';
    }
  }

  async #connect(timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const { connectivityState: state } = this.#grpc;
    const channel = this.#client.getChannel();
    const deadlineMs = this.#clock.wallMs() + timeoutMs;
    for (;;) {
      const current = channel.getConnectivityState(true);
      if (current === state.READY) {
        this.#stalledSinceMs = undefined;
        return;
      }
      // The server that comes back may have been restored: see `discardBadToken`.
      this.#token = undefined;
      if (current === state.TRANSIENT_FAILURE || current === state.SHUTDOWN) {
        this.#stalledSinceMs ??= this.#clock.monotonicMs();
        throw await this.#connectionError(timeoutMs);
      }
      const changed = await new Promise<boolean>((resolve) => {
        const stop = (): void => resolve(false);
        signal?.addEventListener('abort', stop, { once: true });
        channel.watchConnectivityState(current, deadlineMs, (error) => {
          signal?.removeEventListener('abort', stop);
          resolve(error === undefined);
        });
      });
      if (signal?.aborted === true) throw new ConfetdError('cancelled', 'cancelled');
      if (!changed) {
        this.#stalledSinceMs ??= this.#clock.monotonicMs();
        const within = `within ${Math.round(timeoutMs) / 1000}s`;
        throw new ConfetdError('unavailable', `${this.endpoint.text}: no connection ${within}`);
      }
    }
  }

  /** Makes one call, which is executed at most once. */
  async unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    const token = this.#token;
    try {
      return await this.#call(method, request, options);
    } catch (error) {
      if (this.#token === token) this.discardBadToken(error);
      // Tokens expire on the server, which rejects such a call before it does anything, so it can be repeated.
      if (this.#credentials === undefined || !isTokenRejected(error)) throw error;
      await this.ready(options.timeoutMs, options.signal, options.requireLeader);
      return await this.#call(method, request, options);
    }
  }

  #call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    const { timeoutMs, totalTimeoutMs = timeoutMs, signal, requireLeader = false, message = '' } = options;
    const metadata = this.#metadata(requireLeader);
    for (const [name, value] of Object.entries(changeMessageHeaders(message))) metadata.set(name, value);
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) {
        reject(new ConfetdError('cancelled', 'cancelled'));
        return;
      }
      const cancel = (): void => call.cancel();
      const call = this.#client.makeUnaryRequest(
        method.path,
        method.requestSerialize,
        method.responseDeserialize,
        request,
        metadata,
        { deadline: this.#clock.wallMs() + timeoutMs },
        (error: ServiceError | null, response?: Response) => {
          signal?.removeEventListener('abort', cancel);
          if (error !== null) reject(callError(error, this.endpoint.text, totalTimeoutMs));
          else if (response === undefined) reject(callError('an empty response', this.endpoint.text));
          else resolve(response);
        },
      );
      signal?.addEventListener('abort', cancel, { once: true });
    });
  }

  /**
   * Discards the token if it may have caused an error, so that {@link ready} logs in again. That includes timeouts: etcd
   * doesn't respond to a token until its log has reached the index of the login, and a restore sets the log back.
   * Returns whether the server has rejected the token.
   */
  discardBadToken(error: unknown): boolean {
    const isRejected = this.#token !== undefined && isTokenRejected(error);
    if (isRejected || codeOf(error) === 'deadline_exceeded') this.#token = undefined;
    return isRejected;
  }

  /** Opens a bidirectional stream; the server ends it if the member loses its leader. */
  duplex<Request, Response>(method: Method<Request, Response>): ClientDuplexStream<Request, Response> {
    return this.#client.makeBidiStreamRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      this.#metadata(true),
    );
  }

  /** Makes a call without a deadline and yields its responses as fast as they are consumed. */
  async *stream<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    signal?: AbortSignal,
  ): AsyncGenerator<Response, void, undefined> {
    const { path, requestSerialize, responseDeserialize } = method;
    const metadata = this.#metadata(false);
    const call = this.#client.makeServerStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
      metadata,
    );
    const cancel = (): void => call.cancel();
    signal?.addEventListener('abort', cancel, { once: true });
    try {
      for await (const response of call) yield response as Response;
    } catch (error) {
      throw callError(error, this.endpoint.text);
    } finally {
      signal?.removeEventListener('abort', cancel);
      call.cancel();
    }
  }

  /** Closes the channel; calls in progress are completed. */
  close(): void {
    this.#client.close();
  }

  #metadata(requireLeader: boolean): Metadata {
    const metadata = new this.#grpc.Metadata();
    if (requireLeader) metadata.set('hasleader', 'true');
    if (this.#token !== undefined && this.#token !== '') {
      metadata.set('token', this.#token);
      metadata.set(USER_HEADER, encodeURIComponent(this.#credentials?.username ?? ''));
    }
    return metadata;
  }

  /**
   * Returns the reason why the channel can't connect. gRPC reports the reason only to a call, and on a failing channel it rejects that
   * call immediately without sending it.
   */
  async #connectionError(timeoutMs: number): Promise<ConfetdError> {
    const address = usesTls(this.endpoint, this.tls) ? this.endpoint.address : undefined;
    const diagnosis = address && (await diagnoseTlsFailure(address, this.tls ?? {}, this.#clock));
    if (diagnosis !== undefined)
      return new ConfetdError('unavailable', `${this.endpoint.text}: ${diagnosis}`);
    try {
      await this.unary(MaintenanceService.status, {}, { timeoutMs });
      return new ConfetdError('unavailable', `${this.endpoint.text}: the connection was closed immediately`);
    } catch (error) {
      return new ConfetdError('unavailable', callError(error, this.endpoint.text, timeoutMs).message);
    }
  }
}

/** Minimum timeout of a login. The server hashes the password, which is slow on a busy host. */
const MIN_LOGIN_TIMEOUT_MS = 5_000;

/** Leaves time for a resolver to fall back to its second server, which takes 5 s by default. */
const MAX_STALL_MS = 6_000;

/** The largest message size that gRPC can be configured with. */
const MAX_MESSAGE_BYTES = 2 ** 31 - 1;

/** With a ping every 6 s, a hung peer is detected within 9 s. */
const PING_TIMEOUT_MS = 3_000;

const CHANNEL_OPTIONS = {
  'grpc.enable_channelz': 0,
  // grpc-js would follow `http_proxy`, even to a loopback address.
  'grpc.enable_http_proxy': 0,
  'grpc.service_config_disable_resolution': 1,
  // Channels aren't shared between clients, because closing a client must close its sockets.
  'grpc.use_local_subchannel_pool': 1,
  // A host name may resolve to several members; each connection tries them in a different order.
  'grpc.service_config': JSON.stringify({
    loadBalancingConfig: [{ pick_first: { shuffleAddressList: true } }],
  }),
  // etcd closes connections that are pinged more often than every 5 s.
  'grpc.keepalive_time_ms': 6_000,
  // The default would keep the dead address of a host name for 30 s.
  'grpc.dns_min_time_between_resolutions_ms': 1_000,
  'grpc.initial_reconnect_backoff_ms': 50,
  'grpc.min_reconnect_backoff_ms': 50,
  'grpc.max_reconnect_backoff_ms': 1_000,
} as const;

/**
 * Sent as the server name (SNI) if the endpoint is an IP address. grpc-js would send the address, which
 * Node.js 26 rejects. The certificate is still checked for the address.
 */
const SNI_FOR_IP_ADDRESSES = 'localhost';

/** Returns undefined if the endpoint is a host name or a Unix socket. */
function ipAddress({ address }: Endpoint): string | undefined {
  return address !== undefined && isIP(address.host) !== 0 ? address.host : undefined;
}

function usesTls(endpoint: Endpoint, tls: TlsOptions | undefined): boolean {
  return endpoint.tls ?? (tls?.ca !== undefined || tls?.cert !== undefined);
}

function channelCredentials(grpc: Grpc, endpoint: Endpoint, tls: TlsOptions | undefined) {
  if (!usesTls(endpoint, tls)) return grpc.credentials.createInsecure();
  const address = ipAddress(endpoint) ?? parseUnixUrl(endpoint.text)?.host;
  const verify: VerifyOptions = {
    ...(tls?.skipVerify === true ? { rejectUnauthorized: false } : {}),
    ...(address === undefined
      ? {}
      : { checkServerIdentity: (_name, certificate) => checkServerIdentity(address, certificate) }),
  };
  const { secureContext } = hostCaOption(tls);
  return secureContext === undefined
    ? grpc.credentials.createSsl(tls?.ca ?? null, tls?.key ?? null, tls?.cert ?? null, verify)
    : grpc.credentials.createFromSecureContext(secureContext, verify);
}

/**
 * Whether the server rejected the token, so that a new login may help. etcd reports an empty user name if authentication
 * was enabled after the login.
 */
function isTokenRejected(error: unknown): boolean {
  return (
    error instanceof ConfetdError &&
    (error.code === 'unauthenticated' ||
      /invalid auth token|revision of auth store is old|user name is empty/.test(error.message))
  );
}

function isAuthDisabled(error: unknown): boolean {
  return error instanceof ConfetdError && /authentication is not enabled/.test(error.message);
}
