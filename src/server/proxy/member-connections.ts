import type { ClientHttp2Session, ClientHttp2Stream, OutgoingHttpHeaders } from 'node:http2';
import { ConfetdError, messageOf } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';
import { KeepAlive } from '../../lib/io/index.js';
import { connectError, connectHttp2, type PeerTls } from '../../store/transport/index.js';
import type { Endpoints } from './endpoints.js';

export interface ConnectionsPorts {
  readonly clock: Clock;
  readonly tls: (() => Promise<PeerTls>) | undefined;
  /** Timeout for connecting to one member. */
  readonly dialTimeoutMs: number;
}

/** Memory limit of one HTTP/2 session, in MB: room for tens of thousands of watches. */
const SESSION_MEMORY_MB = 1_024;
const MAX_TRIES = 3;

/** The HTTP/2 connections to the members: one for each, and another one when it is full. */
export class Connections {
  readonly #endpoints: Endpoints;
  readonly #ports: ConnectionsPorts;
  /** By client URL. */
  readonly #current = new Map<string, Promise<MemberConnection>>();
  readonly #abort = new AbortController();

  constructor(endpoints: Endpoints, ports: ConnectionsPorts) {
    this.#endpoints = endpoints;
    this.#ports = ports;
  }

  /** A connection to the first member that can be reached; undefined if there is none. */
  async ready(): Promise<MemberConnection | undefined> {
    await this.#endpoints.asked;
    for (const url of this.#endpoints.available) {
      try {
        return await this.#to(url);
      } catch (error) {
        this.#endpoints.failed(url, messageOf(error));
      }
    }
    return undefined;
  }

  close(): void {
    this.#abort.abort();
    for (const url of this.#current.keys()) this.#forget(url, (connection) => connection.destroy());
  }

  async #to(url: string): Promise<MemberConnection> {
    for (let tries = 0; tries < MAX_TRIES; tries++) {
      const current = this.#current.get(url) ?? this.#connect(url);
      const connection = await current;
      if (connection.hasRoom) return connection;
      if (this.#current.get(url) === current) this.#forget(url, (full) => full.retire());
    }
    throw new ConfetdError('unavailable', `${url}: the member accepts connections, but no calls`);
  }

  #connect(url: string): Promise<MemberConnection> {
    for (const other of this.#current.keys()) {
      if (!this.#endpoints.all.includes(other)) this.#forget(other, (connection) => connection.retire());
    }
    const { clock, tls, dialTimeoutMs } = this.#ports;
    const options = { maxSessionMemory: SESSION_MEMORY_MB };
    const connecting = connectHttp2(url, { clock, tls }, dialTimeoutMs, this.#abort.signal, options).then(
      (session) =>
        new MemberConnection(url, session, clock, (reason) => {
          this.#endpoints.avoid(url);
          this.#endpoints.failed(url, reason);
        }),
    );
    this.#current.set(url, connecting);
    connecting.catch(() => {
      if (this.#current.get(url) === connecting) this.#current.delete(url);
    });
    return connecting;
  }

  #forget(url: string, end: (connection: MemberConnection) => void): void {
    // A connection attempt that fails has nothing to end.
    this.#current.get(url)?.then(end, () => undefined);
    this.#current.delete(url);
  }
}

/** During calls. etcd closes connections that are pinged more often than every 5 s, or while there are no calls. */
const KEEP_ALIVE = { intervalMs: 6_000, timeoutMs: 3_000 };
/** Flow-control window for all calls together. Each call has 64 KiB, so a client that reads slowly blocks no other. */
const WINDOW_BYTES = 4 * 1024 * 1024;

/** An HTTP/2 connection to a member, for the calls of all clients. */
export class MemberConnection {
  readonly url: string;
  readonly #session: ClientHttp2Session;
  readonly #clock: Clock;
  readonly #failed: (reason: string) => void;
  #calls = 0;
  #isRetired = false;
  #keepAlive: KeepAlive | undefined;
  #heardMs = 0;
  #hasBegun = false;
  #failure: string;

  /**
   * `failed` is called when the member has stopped responding, or has closed the connection before it sent anything: in
   * TLS 1.3, a connection is established before the member checks this proxy's certificate.
   */
  constructor(url: string, session: ClientHttp2Session, clock: Clock, failed: (reason: string) => void) {
    this.url = url;
    this.#failure = `${url}: the peer closed the connection`;
    this.#failed = failed;
    this.#session = session;
    this.#clock = clock;
    session.on('error', (error) => {
      this.#failure = connectError(url, error).message;
    });
    session.once('remoteSettings', () => {
      this.#hasBegun = true;
    });
    session.on('close', () => {
      this.#keepAlive?.stop();
      if (!this.#hasBegun && !this.#isRetired) this.#failed(this.#failure);
    });
    session.once('connect', () => session.setLocalWindowSize(WINDOW_BYTES));
  }

  /** Whether another call can begin. */
  get hasRoom(): boolean {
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
  get heardMs(): number {
    return this.#heardMs;
  }

  /** To be called whenever the member has sent a part of a response. */
  readonly heard = (): void => {
    this.#heardMs = this.#clock.monotonicMs();
    this.#keepAlive?.onActivity();
  };

  /** Begins a call. Throws if the connection was closed in this turn. */
  call(headers: OutgoingHttpHeaders): ClientHttp2Stream {
    const call = this.#session.request(headers, { endStream: false });
    this.#calls++;
    if (this.#calls === 1) this.#keepAlive = this.#watch();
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

  #watch(): KeepAlive {
    const session = this.#session;
    const ping = (): void => {
      // A member that is shutting down completes its calls or closes the connection.
      if (session.closed) keepAlive.onActivity();
      else if (!session.destroyed) session.ping((error) => void (error ?? keepAlive.onActivity()));
    };
    const lost = (): void => {
      this.#failure = `${this.url}: the member has stopped responding`;
      this.#failed(this.#failure);
      session.destroy();
    };
    const keepAlive = new KeepAlive(this.#clock, KEEP_ALIVE, ping, lost);
    return keepAlive;
  }
}
