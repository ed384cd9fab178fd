import { totalmem } from 'node:os';
import type { Clock } from '../../lib/io/index.js';
import { CODE, ConnectionError } from './errors.js';
import { MAX_FRAME_BYTES } from './frames.js';

/** What clients may do. */
export interface Http2Limits {
  /** Per connection. */
  readonly maxConcurrentStreams: number;
  /** The longest frame, and what a client may send of one request before it is read; bytes. */
  readonly maxFrameBytes: number;
  readonly streamWindow: number;
  /** Interval of the pings to a silent client, 0 for none, and the time that it has to answer; milliseconds. */
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  /**
   * Parts of requests, and responses that wait for their clients, on all connections together. Above it, a connection
   * can hold no more than an equal share, so the server holds at most twice as much, and one response.
   */
  readonly maxHeldBytes: number;
}

/** What a client may send of one request, and of all, before it is read. */
export const STREAM_WINDOW = 256 * 1024;
export const CONNECTION_WINDOW = 4 * 1024 * 1024;

/** The memory of the host, or of the container if that has less. */
const MEMORY_BYTES = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);

/** The intervals are etcd's. */
export const DEFAULT_HTTP2_LIMITS: Http2Limits = {
  maxConcurrentStreams: 16_384,
  maxFrameBytes: MAX_FRAME_BYTES,
  streamWindow: STREAM_WINDOW,
  keepaliveIntervalMs: 2 * 60 * 60 * 1000,
  keepaliveTimeoutMs: 20_000,
  maxHeldBytes: Math.min(512 * 1024 * 1024, MEMORY_BYTES / 8),
};

/** Size of a request's headers, encoded and decoded. */
export const MAX_HEADER_BYTES = 64 * 1024;
/** Unsent bytes in the socket above which no more data follows, and above which no more requests are read. */
export const MAX_DATA_IN_SOCKET = 256 * 1024;
export const MAX_IN_SOCKET = 1024 * 1024;
/** Unsent bytes of one connection's responses above which no more of its requests are served. */
export const MAX_BUSY_BYTES = 32 * 1024 * 1024;
/** Number of remembered streams that this side ended first: the client may still send something for them. */
export const MAX_ENDED_EARLY = 1_000;

const MAX_IDLE_FRAMES = 10_000;
const IDLE_PERIOD_MS = 10_000;
/** Go's client sends up to three frames for each that it receives: a ping and two window updates. */
const FRAMES_PER_RESPONSE = 4;

/**
 * Limits the frames that cost time and lead to nothing, such as pings, settings, empty data and requests that are reset
 * at once. Clients need some of them, in proportion to what they receive.
 */
export class FrameBudget {
  readonly #clock: Clock;
  #frames = 0;
  #sinceMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#sinceMs = clock.monotonicMs();
  }

  /** Counts a frame that may lead to nothing; throws if there are too many. */
  spend(): void {
    if (++this.#frames <= MAX_IDLE_FRAMES) return;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#sinceMs < IDLE_PERIOD_MS)
      throw new ConnectionError(CODE.enhanceYourCalm, 'too many frames without a request');
    this.#frames = 0;
    this.#sinceMs = nowMs;
  }

  /** A part of a response has been sent. */
  earn(): void {
    this.#frames = Math.max(0, this.#frames - FRAMES_PER_RESPONSE);
  }
}

/** Counts what the connections of a server hold for their clients: parts of requests, and responses that wait. */
export class Memory {
  readonly #maxBytes: number;
  #bytes = 0;
  connections = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Counts more bytes, or fewer if negative, for a connection that holds `ownBytes` now. Returns false if these are too
   * many: then the stream must be reset. Even if others hold everything, each connection has an equal share.
   */
  hold(bytes: number, ownBytes: number): boolean {
    const heldBefore = this.#bytes;
    this.#bytes += bytes;
    return bytes <= 0 || heldBefore <= this.#maxBytes || ownBytes <= this.#maxBytes / this.connections;
  }
}
