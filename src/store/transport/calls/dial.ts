import http2, { type ClientHttp2Session } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { ConfetdError } from '../../../lib/index.ts';
import { type Clock, KeepAlive } from '../../../lib/io/index.ts';
import { type ClientTlsOptions, serverName } from '../../../lib/net/index.ts';
import { keepAliveLimits, type PeerLimits } from '../limits.ts';
import { connectError, peerCallError } from './connect-error.ts';
import { type CalledMethod, OutgoingCall } from './outgoing-call.ts';
import { parsePeerUrl } from './peer-url.ts';

/** TLS settings for https:// peer URLs. */
export type PeerTls = ClientTlsOptions;

export interface ConnectDeps {
  readonly clock: Clock;
  /** Called before each handshake, because the files may have been renewed. */
  readonly tls: (() => Promise<PeerTls>) | undefined;
}

export interface DialDeps extends ConnectDeps {
  readonly limits: PeerLimits;
  /** For metrics: called with the round-trip time of each ping. */
  readonly onRoundTrip?: (roundTripMs: number) => void;
}

/** Maximum number of outstanding pings; the keepalive timeout normally fires before it is reached. */
const MAX_PINGS = 64;

/** A connection to a peer that carries any number of calls. */
export class PeerSession {
  readonly url: string;
  readonly #session: ClientHttp2Session;
  readonly #keepAlive: KeepAlive;
  readonly #maxBytes: number;
  #failure: Error | undefined;

  constructor(url: string, session: ClientHttp2Session, { clock, limits, onRoundTrip }: DialDeps) {
    this.url = url;
    this.#session = session;
    this.#maxBytes = limits.receiveBytes;
    const ping = (): void => {
      // A ping throws while the session is closing. Only other incoming data then shows that the peer is alive.
      if (session.closed || session.destroyed) return;
      session.ping((error, roundTripMs) => {
        if (error !== null) return;
        this.markAlive();
        onRoundTrip?.(roundTripMs);
      });
    };
    const onTimeout = () => this.destroy(new ConfetdError('unavailable', `${url} has stopped responding`));
    this.#keepAlive = new KeepAlive(clock, keepAliveLimits(limits), ping, onTimeout);
    session.on('error', (error) => {
      this.#failure ??= connectError(url, error);
    });
    session.on('close', () => this.#keepAlive.stop());
  }

  get isOpen(): boolean {
    return !this.#session.destroyed && !this.#session.closed;
  }

  /** Why the connection ended, if known. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  /**
   * Starts a call.
   * @throws `unavailable` if the connection is closed.
   */
  call<Request, Response>(method: CalledMethod<Request, Response>): OutgoingCall<Request, Response> {
    if (!this.isOpen)
      throw this.#failure ?? new ConfetdError('unavailable', `${this.url}: the connection was closed`);
    return new OutgoingCall(method, {
      open: (headers) => this.#session.request(headers, { endStream: false }),
      maxBytes: this.#maxBytes,
      errorOf: (failure) => peerCallError(this.url, failure),
    });
  }

  /** Resets the keepalive timer; must be called when the peer shows that it is alive. */
  readonly markAlive = (): void => this.#keepAlive.onActivity();

  /** Aborts all calls. */
  destroy(reason?: Error): void {
    this.#failure ??= reason;
    this.#keepAlive.stop();
    this.#session.destroy();
  }
}

/** Connects to a peer URL. Rejects with `unavailable` and the reason on failure, after `timeoutMs`, or when aborted. */
export async function dial(
  url: string,
  deps: DialDeps,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<PeerSession> {
  return new PeerSession(url, await connectHttp2(url, deps, timeoutMs, signal), deps);
}

/** Like {@link dial}, for any HTTP/2 server. */
export async function connectHttp2(
  url: string,
  deps: ConnectDeps,
  timeoutMs: number,
  signal?: AbortSignal,
  options: http2.ClientSessionOptions = {},
): Promise<ClientHttp2Session> {
  const address = parsePeerUrl(url);
  const socket = await connectSocket(url, deps, 'h2', timeoutMs, signal);
  return http2.connect(`${address.tls ? 'https' : 'http'}://${address.authority}`, {
    createConnection: () => socket,
    maxOutstandingPings: MAX_PINGS,
    // Members don't use server push. Non-empty settings also distinguish this client from a Go client.
    settings: { enablePush: false },
    ...options,
  });
}

/** Like {@link dial}, for any protocol with or without TLS. */
export async function connectSocket(
  url: string,
  { clock, tls: loadTls }: ConnectDeps,
  protocol: 'h2' | 'http/1.1',
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<Socket> {
  const address = parsePeerUrl(url);
  const { host, port, path } = address;
  const target = path === undefined ? { host, port } : { host, path };
  const files = address.tls ? await loadTls?.() : undefined;
  return await new Promise((resolve, reject) => {
    const socket = address.tls
      ? connectTls({
          ...target,
          servername: serverName(host),
          ALPNProtocols: [protocol],
          minVersion: 'TLSv1.2',
          ...files,
        })
      : connect(target);
    socket.setNoDelay(true);
    const stop = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', abort);
    };
    const fail = (error: unknown): void => {
      stop();
      socket.destroy();
      reject(connectError(url, error));
    };
    const abort = (): void => fail(new Error('connection attempt cancelled'));
    const seconds = Number((timeoutMs / 1000).toPrecision(2));
    const timer = clock.schedule(timeoutMs, () => fail(new Error(`no connection within ${seconds} s`)));
    signal?.addEventListener('abort', abort, { once: true });
    // This listener stays: the socket may fail before the session owns it, and while it closes.
    socket.on('error', fail);
    socket.once(address.tls ? 'secureConnect' : 'connect', () => {
      stop();
      resolve(socket);
    });
    if (signal?.aborted === true) abort();
  });
}
