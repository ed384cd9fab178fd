import { totalmem } from 'node:os';
import type { Clock } from '../../lib/io/index.ts';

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
   * The limit for streams, partial requests and queued responses on all connections together. Above it, each connection
   * is limited to an equal share, so the server buffers at most twice as much, plus one response.
   */
  readonly maxBufferedBytes: number;
}

/** The memory of the host, or of the container if that has less. */
const MEMORY_BYTES = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);

/** The keep-alive interval and timeout are etcd's defaults. */
export const DEFAULT_HTTP2_LIMITS: Http2Limits = {
  maxConcurrentStreams: 16_384,
  maxFrameBytes: 16 * 1024,
  streamWindow: 256 * 1024,
  keepaliveIntervalMs: 2 * 60 * 60 * 1000,
  keepaliveTimeoutMs: 20_000,
  maxBufferedBytes: Math.min(512 * 1024 * 1024, MEMORY_BYTES / 8),
};

/** Limits the memory that a server's connections use for streams, partial requests and queued responses. */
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

/** The size of a {@link TokenBucket}, and the tokens that are added to it. */
export interface Rate {
  readonly burst: number;
  readonly perSecond: number;
}

/** Limits the rate of something that a client does. It is full at first. */
export class TokenBucket {
  readonly #clock: Clock;
  readonly #rate: Rate;
  #tokens: number;
  #updatedMs: number;

  constructor(clock: Clock, rate: Rate) {
    this.#clock = clock;
    this.#rate = rate;
    this.#tokens = rate.burst;
    this.#updatedMs = clock.monotonicMs();
  }

  /** Returns false if there weren't enough tokens. */
  take(tokens: number): boolean {
    const nowMs = this.#clock.monotonicMs();
    const added = ((nowMs - this.#updatedMs) / 1000) * this.#rate.perSecond;
    this.#tokens = Math.min(this.#rate.burst, this.#tokens + added) - tokens;
    this.#updatedMs = nowMs;
    return this.#tokens >= 0;
  }
}
