import type { ClientHttp2Session, ClientHttp2Stream, OutgoingHttpHeaders } from 'node:http2';
import { ConfetdError, messageOf } from '../../lib/index.ts';
import { type Clock, KeepAlive } from '../../lib/io/index.ts';
import { connectError, connectHttp2, type PeerTls, parsePeerUrl } from '../../store/transport/index.ts';
import type { Endpoints } from './endpoints.ts';

export interface ConnectionPoolDeps {
  readonly clock: Clock;
  readonly tls: (() => Promise<PeerTls>) | undefined;
  /** Timeout for connecting to one member. */
  readonly dialTimeoutMs: number;
}

/** The memory limit of one HTTP/2 session: enough for tens of thousands of watches. */
const SESSION_MEMORY_MB = 1_024;
const MAX_ATTEMPTS = 3;

/** The HTTP/2 connections to the members: one for each, replaced when it reaches its limit of concurrent streams. */
export class ConnectionPool {
  readonly #endpoints: Endpoints;
  readonly #deps: ConnectionPoolDeps;
  /** By client URL. */
  readonly #current = new Map<string, Promise<MemberConnection>>();
  readonly #abort = new AbortController();

  constructor(endpoints: Endpoints, deps: ConnectionPoolDeps) {
    this.#endpoints = endpoints;
    this.#deps = deps;
  }

  /** A connection to the first member that can be reached; undefined if there is none. */
  async ready(): Promise<MemberConnection | undefined> {
    await this.#endpoints.initialized;
    for (const url of this.#endpoints.available) {
      try {
        return await this.#acquire(url);
      } catch (error) {
        this.#endpoints.markFailed(url, messageOf(error));
      }
    }
    return undefined;
  }

  close(): void {
    this.#abort.abort();
    for (const url of this.#current.keys()) this.#remove(url, (connection) => connection.destroy());
  }

  async #acquire(url: string): Promise<MemberConnection> {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const current = this.#current.get(url) ?? this.#connect(url);
      const connection = await current;
      if (connection.hasCapacity) return connection;
      if (this.#current.get(url) === current) this.#remove(url, (full) => full.retire());
    }
    throw new ConfetdError('unavailable', `${url}: the member accepts connections, but no calls`);
  }

  #connect(url: string): Promise<MemberConnection> {
    for (const other of this.#current.keys()) {
      if (!this.#endpoints.all.includes(other)) this.#remove(other, (connection) => connection.retire());
    }
    const connecting = this.#open(url);
    this.#current.set(url, connecting);
    connecting.catch(() => {
      if (this.#current.get(url) === connecting) this.#current.delete(url);
    });
    return connecting;
  }

  async #open(url: string): Promise<MemberConnection> {
    const { clock, tls, dialTimeoutMs } = this.#deps;
    const hasCertificate = parsePeerUrl(url).tls && (await tls?.())?.cert !== undefined;
    const options = { maxSessionMemory: SESSION_MEMORY_MB };
    const session = await connectHttp2(url, { clock, tls }, dialTimeoutMs, this.#abort.signal, options);
    return new MemberConnection(url, session, hasCertificate, clock, (reason) => {
      this.#endpoints.deprioritize(url);
      this.#endpoints.markFailed(url, reason);
    });
  }

  #remove(url: string, end: (connection: MemberConnection) => void): void {
    // A failed connection attempt leaves nothing to close.
    this.#current.get(url)?.then(end, () => undefined);
    this.#current.delete(url);
  }
}

/**
 * Pings are sent only during calls: etcd closes connections that are pinged while idle, or more often than every 5 s.
 */
const KEEP_ALIVE = { intervalMs: 6_000, timeoutMs: 3_000 };
/** Flow-control window for all calls together. Each call has 64 KiB, so one that is read slowly leaves room for others. */
const WINDOW_BYTES = 4 * 1024 * 1024;

/** An HTTP/2 connection to a member, for the calls of all clients. */
export class MemberConnection {
  readonly url: string;
  readonly #session: ClientHttp2Session;
  readonly #hasCertificate: boolean;
  readonly #clock: Clock;
  readonly #onFailure: (reason: string) => void;
  #calls = 0;
  #isRetired = false;
  #keepAlive: KeepAlive | undefined;
  #lastReceivedMs = 0;
  #hasSettings = false;
  #failure: string;

  /**
   * `onFailure` is called when the member has stopped responding, or has closed the connection before it sent anything: in
   * TLS 1.3, a connection is established before the member checks this proxy's certificate.
   */
  constructor(
    url: string,
    session: ClientHttp2Session,
    hasCertificate: boolean,
    clock: Clock,
    onFailure: (reason: string) => void,
  ) {
    this.url = url;
    this.#failure = `${url}: the peer closed the connection`;
    this.#onFailure = onFailure;
    this.#session = session;
    this.#hasCertificate = hasCertificate;
    this.#clock = clock;
    session.on('error', (error) => {
      this.#failure = connectError(url, error).message;
    });
    session.once('remoteSettings', () => {
      this.#hasSettings = true;
    });
    session.on('close', () => {
      this.#keepAlive?.stop();
      if (!this.#hasSettings && !this.#isRetired) this.#onFailure(this.#failure);
    });
    session.once('connect', () => session.setLocalWindowSize(WINDOW_BYTES));
  }

  /** Whether another call can begin. */
  get hasCapacity(): boolean {
    const { closed, destroyed, remoteSettings } = this.#session;
    return !closed && !destroyed && this.#calls < (remoteSettings.maxConcurrentStreams ?? Infinity);
  }

  get isLost(): boolean {
    return this.#session.destroyed;
  }

  /** Why the connection was lost. */
  get failure(): string {
    return this.#failure;
  }

  /** When the member last sent a part of a response; on the monotonic clock. */
  get lastReceivedMs(): number {
    return this.#lastReceivedMs;
  }

  /** Must be called whenever the member has sent a part of a response. */
  readonly markReceived = (): void => {
    this.#lastReceivedMs = this.#clock.monotonicMs();
    this.#keepAlive?.onActivity();
  };

  /** Starts a call. Throws if the connection has been closed since it was acquired. */
  call(headers: OutgoingHttpHeaders): ClientHttp2Stream {
    // Only a certificate calls for the empty token (see `forwardedToken`), which an old etcd rejects even without users.
    const omitsToken = headers.token === '' && !this.#hasCertificate;
    const call = this.#session.request(omitsToken ? { ...headers, token: undefined } : headers, {
      endStream: false,
    });
    this.#calls++;
    if (this.#calls === 1) this.#keepAlive = this.#startKeepAlive();
    call.on('close', () => {
      this.#calls--;
      if (this.#calls > 0) return;
      this.#keepAlive?.stop();
      if (this.#isRetired) this.#session.close();
    });
    return call;
  }

  /** Closes the connection after the last call in progress. */
  retire(): void {
    this.#isRetired = true;
    if (this.#calls === 0) this.#session.close();
  }

  destroy(): void {
    this.#isRetired = true;
    this.#session.destroy();
  }

  #startKeepAlive(): KeepAlive {
    const session = this.#session;
    const ping = (): void => {
      if (!session.destroyed)
        session.ping((error) => {
          if (!error) keepAlive.onActivity();
        });
    };
    const onTimeout = (): void => {
      // Node.js sends no ping after a GOAWAY, so the member may be well. Its clients repeat the calls on a new connection.
      if (!session.closed) {
        this.#failure = `${this.url}: the member has stopped responding`;
        this.#onFailure(this.#failure);
      }
      session.destroy();
    };
    const keepAlive = new KeepAlive(this.#clock, KEEP_ALIVE, ping, onTimeout);
    return keepAlive;
  }
}
