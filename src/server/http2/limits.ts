import { totalmem } from 'node:os';
import type { Clock } from '../../lib/io/index.js';
import { CODE, ConnectionError } from './errors.js';
import { MAX_FRAME_BYTES } from './frames.js';

/** The limits of an HTTP/2 server. */
export interface Http2Limits {
  /** SETTINGS_MAX_CONCURRENT_STREAMS, for each connection. */
  readonly maxConcurrentStreams: number;
  /** SETTINGS_MAX_FRAME_SIZE: the longest payload that is accepted. */
  readonly maxFrameBytes: number;
  /** SETTINGS_INITIAL_WINDOW_SIZE: the bytes that a client may send of one request before they are read. */
  readonly streamWindow: number;
  /** The interval of pings to an idle client (0 for none), and the time that it has to acknowledge one. */
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  /**
   * The limit for partial requests and queued responses on all connections together. Above it, each connection is
   * limited to an equal share, so the server buffers at most twice as much, plus one response.
   */
  readonly maxBufferedBytes: number;
}

/** The flow-control windows of a request and of a connection, in bytes. */
export const STREAM_WINDOW = 256 * 1024;
export const CONNECTION_WINDOW = 4 * 1024 * 1024;

/** The memory of the host, or of the container if that has less. */
const MEMORY_BYTES = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);

/** The keep-alive interval and timeout are etcd's defaults. */
export const DEFAULT_HTTP2_LIMITS: Http2Limits = {
  maxConcurrentStreams: 16_384,
  maxFrameBytes: MAX_FRAME_BYTES,
  streamWindow: STREAM_WINDOW,
  keepaliveIntervalMs: 2 * 60 * 60 * 1000,
  keepaliveTimeoutMs: 20_000,
  maxBufferedBytes: Math.min(512 * 1024 * 1024, MEMORY_BYTES / 8),
};

/** The limit for a request's headers, both encoded and decoded. */
export const MAX_HEADER_BYTES = 64 * 1024;
/** Received bytes after which a connection waits for the next iteration of the event loop, so that others are served. */
export const MAX_READ_BYTES = 128 * 1024;
/** Unsent bytes in the socket above which no more DATA frames are written. */
export const SOCKET_DATA_LIMIT_BYTES = 256 * 1024;
/** Unsent bytes in the socket above which it is no longer read. */
export const SOCKET_PAUSE_BYTES = 1024 * 1024;
/** Unsent responses to one kind of request above which no more of that kind are served on the connection. */
export const MAX_UNSENT_BYTES = 32 * 1024 * 1024;
/**
 * Maximum number of remembered streams that the server ended before the client did: frames for these streams may still
 * be in flight.
 */
export const MAX_ENDED_EARLY = 1_000;

const MAX_OVERHEAD_FRAMES = 10_000;
const OVERHEAD_PERIOD_MS = 10_000;
/** Go's client sends up to three frames for each that it receives: a ping and two window updates. */
const FRAMES_PER_RESPONSE = 4;
/**
 * Changing the windows of this many streams counts as one overhead frame. That allows 39 changes with 16,384 streams;
 * Go's client makes at most 20 as its estimate of the bandwidth grows.
 */
export const STREAMS_PER_FRAME = 64;
/** This many bytes of headers count as one overhead frame, if they only repeat entries of the dynamic table. */
export const REPEATED_BYTES_PER_FRAME = 1024;
/** A DATA frame that flow control cuts to less than this entitles the client to no overhead frames. */
export const MIN_USEFUL_DATA_BYTES = 256;

/**
 * Limits the frames that cost time without doing useful work, such as pings, settings, empty data and requests that are
 * reset immediately. Clients need some of these frames, in proportion to the responses that they receive.
 *
 * A frame that causes more work than its length explains counts as several, which bounds the work for each byte.
 */
export class FrameBudget {
  readonly #clock: Clock;
  #frames = 0;
  #sinceMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#sinceMs = clock.monotonicMs();
  }

  /** Counts overhead frames. Throws ENHANCE_YOUR_CALM if there are too many. */
  spend(frames = 1): void {
    this.#frames += frames;
    if (this.#frames <= MAX_OVERHEAD_FRAMES) return;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#sinceMs < OVERHEAD_PERIOD_MS)
      throw new ConnectionError(CODE.enhanceYourCalm, 'too many frames without a request');
    this.#frames = 0;
    this.#sinceMs = nowMs;
  }

  /** Called for each frame of a response, which entitles the client to a few more overhead frames. */
  refund(): void {
    this.#frames = Math.max(0, this.#frames - FRAMES_PER_RESPONSE);
  }
}

/** Limits the memory that a server's connections use for partial requests and queued responses. */
export class MemoryBudget {
  readonly #maxBytes: number;
  #bytes = 0;
  connections = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Charges `bytes`, or releases them if negative, for a connection that now uses `connectionBytes`. Returns false if
   * the stream must be reset. Even if others have exhausted the budget, each connection may use an equal share.
   */
  charge(bytes: number, connectionBytes: number): boolean {
    const previousBytes = this.#bytes;
    this.#bytes += bytes;
    return (
      bytes <= 0 || previousBytes <= this.#maxBytes || connectionBytes <= this.#maxBytes / this.connections
    );
  }
}
