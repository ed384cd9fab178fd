import {
  constants,
  performServerHandshake,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Duplex } from 'node:stream';
import { type Clock, KeepAlive, type Log, type Timer } from '../../lib/io/index.ts';
import type { RequestBudget } from '../connection/request-budget.ts';
import { Backlog } from './backlog.ts';
import { type Http2Limits, type MemoryBudget, type Rate, TokenBucket } from './limits.ts';
import { RequestHeaders } from './request-headers.ts';
import { Http2Stream, type ServeStream, type StreamOwner } from './stream.ts';

const CONNECTION_WINDOW = 4 * 1024 * 1024;
/** The limit for a request's decoded headers, in which each field counts 32 bytes more (RFC 9113, section 6.5.2). */
const MAX_HEADER_BYTES = 64 * 1024;
/** How long a client may take to read the last frames and to close its side. */
const LINGER_MS = 1_000;
/** The approximate memory of an idle stream, in Node.js, in nghttp2 and here. */
const STREAM_BYTES = 4 * 1024;

/**
 * The streams that a client may cancel on one connection. Beyond that, it gets a graceful GOAWAY: open calls continue,
 * and the client connects again for new ones. At its own limit, nghttp2 would send GOAWAY with an error, on which Node's
 * client drops all its other calls.
 */
const CANCELLATIONS: Rate = { burst: 500, perSecond: 30 };

/**
 * nghttp2's own limit. It also counts cancellations that arrive after their response, and for
 * which Node.js has no event. So a client must be able to cancel all its streams at once.
 */
const RESET_LIMITS = { streamResetBurst: 100_000, streamResetRate: 10_000 };

/**
 * The streams that SETTINGS frames may affect. nghttp2 visits every open stream for a change of the initial window, and
 * sets no limit. Go's client makes at most 20 changes, as its estimate of the bandwidth grows.
 */
const WINDOW_CHANGES: Rate = { burst: 640_000, perSecond: 64_000 };

export interface ConnectionDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly limits: Http2Limits;
  readonly memory: MemoryBudget;
  /** An additional memory limit for partial requests, which is shared with HTTP/1. */
  readonly requestBudget?: RequestBudget;
  readonly serve: ServeStream;
}

/** A session of `node:http2`, with the limits that its streams share. */
export class Http2Connection implements StreamOwner {
  readonly socket: Duplex;
  readonly requestBudget: RequestBudget | undefined;
  readonly #deps: ConnectionDeps;
  readonly #session: ServerHttp2Session;
  readonly #keepAlive: KeepAlive;
  readonly #cancellations: TokenBucket;
  /** By kind of request. */
  readonly #backlogs = new Map<string, Backlog>();
  /** The number of open streams, and of closed ones whose work continues. */
  #usedSlots = 0;
  #memoryBytes = 0;
  #lingerTimer: Timer | undefined;

  constructor(socket: Duplex, deps: ConnectionDeps) {
    const { clock, limits, log } = deps;
    // TLS, the listener and Node's session all wait for its 'close' event. Above ten, Node.js would warn of a leak.
    this.socket = socket.setMaxListeners(20);
    this.requestBudget = deps.requestBudget;
    this.#deps = deps;
    this.#cancellations = new TokenBucket(clock, CANCELLATIONS);
    // This also ends connections that Node.js has stopped serving after a protocol error, which it doesn't always report.
    this.#keepAlive = new KeepAlive(
      clock,
      { intervalMs: limits.keepaliveIntervalMs, timeoutMs: limits.keepaliveTimeoutMs },
      () => this.ping(() => this.onActivity()),
      () => socket.destroy(),
    );
    const session = openSession(socket, limits);
    this.#session = session;
    session.on('stream', (stream: ServerHttp2Stream, _headers: unknown, _flags: number, fields: string[]) =>
      this.#onStream(stream, fields),
    );
    const windowChanges = new TokenBucket(clock, WINDOW_CHANGES);
    session.on('remoteSettings', () => {
      if (windowChanges.take(this.#usedSlots)) return;
      session.destroy(new Error('too many SETTINGS frames'), constants.NGHTTP2_ENHANCE_YOUR_CALM);
      this.#lingerIfDone();
    });
    session.on('error', (error) => log.debug({ err: error }, 'an HTTP/2 connection failed'));
    session.on('goaway', () => this.drain());
    // Node.js would keep serving a client that has closed only its side.
    socket.on('end', () => socket.destroy());
    socket.on('close', () => {
      this.#keepAlive.stop();
      this.#lingerTimer?.cancel();
    });
  }

  /**
   * Shuts down gracefully: sends GOAWAY, and closes the connection after the last response. Requests that were in flight
   * aren't served, which the client can tell from that frame, so it may repeat them (RFC 9113, section 6.8).
   */
  drain(): void {
    this.#session.close();
    this.#lingerIfDone();
  }

  ping(onAck: () => void): void {
    const session = this.#session;
    if (session.destroyed) return;
    const onAnswer = (error: Error | null) => error ?? onAck();
    // Node.js sends no PING after a graceful GOAWAY. An empty SETTINGS frame must be acknowledged too.
    if (session.closed) session.settings({}, onAnswer);
    else session.ping(onAnswer);
  }

  keepSlotUntil(work: Promise<void>): void {
    this.#usedSlots++;
    void work.finally(() => this.#releaseSlot());
  }

  backlog(kind: string): Backlog {
    let backlog = this.#backlogs.get(kind);
    if (backlog === undefined) {
      backlog = new Backlog();
      this.#backlogs.set(kind, backlog);
    }
    return backlog;
  }

  trackMemory(bytes: number): boolean {
    this.#memoryBytes += bytes;
    return this.#deps.memory.charge(bytes, this.#memoryBytes);
  }

  onActivity(): void {
    this.#keepAlive.onActivity();
  }

  onStreamClosed(isCancelled: boolean): void {
    this.#releaseSlot();
    if (isCancelled) this.#onCancelled();
  }

  #onCancelled(): void {
    if (!this.#cancellations.take(1)) this.drain();
  }

  #onStream(native: ServerHttp2Stream, fields: readonly string[]): void {
    const { limits, log, serve } = this.#deps;
    // The 'close' event follows every error.
    native.on('error', ignore);
    if (native.closed) {
      native.destroy();
      this.#onCancelled();
      return;
    }
    this.onActivity();
    const stream = new Http2Stream(native, new RequestHeaders(fields), this);
    if (++this.#usedSlots > limits.maxConcurrentStreams) stream.reset(constants.NGHTTP2_REFUSED_STREAM);
    else stream.trackMemory(stream.headers.bytes + STREAM_BYTES);
    try {
      if (!stream.isClosed) serve(stream);
    } catch (error) {
      log.error({ err: error }, 'unexpected error in an HTTP/2 request');
      stream.fail(constants.NGHTTP2_INTERNAL_ERROR);
    }
  }

  #releaseSlot(): void {
    this.#usedSlots--;
    this.#lingerIfDone();
  }

  /**
   * Closes the socket shortly after the session's last stream. Node.js would wait without a limit for the client to close
   * its side, and never closes a socket whose last write has failed, as when a client abandons a rejected upload.
   */
  #lingerIfDone(): void {
    const { closed, destroyed } = this.#session;
    if (this.#usedSlots > 0 || !(closed || destroyed) || this.socket.destroyed) return;
    this.#lingerTimer ??= this.#deps.clock.schedule(LINGER_MS, () => this.socket.destroy());
  }
}

function ignore(): void {}

function openSession(socket: Duplex, limits: Http2Limits): ServerHttp2Session {
  const session = performServerHandshake(socket, {
    settings: {
      maxConcurrentStreams: limits.maxConcurrentStreams,
      initialWindowSize: limits.streamWindow,
      maxFrameSize: limits.maxFrameBytes,
      maxHeaderListSize: MAX_HEADER_BYTES,
    },
    maxHeaderListPairs: MAX_HEADER_BYTES / 32,
    // In megabytes. MemoryBudget replaces this limit, which would reset a put because large reads are being sent.
    maxSessionMemory: 1_000_000,
    ...RESET_LIMITS,
  });
  session.setLocalWindowSize(CONNECTION_WINDOW);
  return session;
}
