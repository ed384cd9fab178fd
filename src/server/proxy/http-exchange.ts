import type { ClientRequest, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { type Readable, Transform, type Writable } from 'node:stream';
import { callbackify } from 'node:util';
import type { Clock, Timer } from '../../lib/io/index.ts';
import { hasBody } from '../http/body.ts';
import type { IncomingRequest, OutgoingResponse } from '../http/messages.ts';
import { presetHeaders } from '../http/response.ts';
import { responseHeaders } from './headers.ts';

/** Limits for the requests to members, in milliseconds; 0: none. */
export interface HttpTimeouts {
  /** The time to connect. */
  readonly dialMs: number;
  /** The time without data from the member, once the request has been sent. */
  readonly readMs: number;
  /** The time for which the member may accept no more of the request. */
  readonly writeMs: number;
}

export type ExchangeResult =
  | { readonly kind: 'done'; readonly status: number }
  /** The client has disconnected, after the member had sent nothing for `unresponsiveMs`. */
  | { readonly kind: 'abandoned'; readonly unresponsiveMs: number }
  /**
   * The request failed before anything was sent to the client. If `wasSent` is false, the member has received nothing
   * either.
   */
  | { readonly kind: 'failed'; readonly error: Error; readonly wasSent: boolean };

/** A response without new data for this long counts as a long poll. */
const LONG_POLL_IDLE_MS = 500;

/** Forwards one HTTP request to one member, and its response to the client. */
export class HttpExchange {
  readonly #upstream: ClientRequest;
  readonly #timeouts: HttpTimeouts;
  readonly #clock: Clock;
  #wasSent = false;
  #sentMs = 0;
  #timer: Timer | undefined;
  #response: OutgoingResponse | undefined;
  #lastReceivedMs = 0;
  #isComplete = false;

  constructor(upstream: ClientRequest, deps: { readonly timeouts: HttpTimeouts; readonly clock: Clock }) {
    this.#upstream = upstream;
    this.#timeouts = deps.timeouts;
    this.#clock = deps.clock;
  }

  /** Ends a long poll or a stream of events that is waiting for a change. */
  endLongPoll(): void {
    if (this.#response !== undefined && this.#clock.monotonicMs() - this.#lastReceivedMs >= LONG_POLL_IDLE_MS)
      this.#response.destroy();
  }

  /** Never rejects. */
  async run(request: IncomingRequest, response: OutgoingResponse): Promise<ExchangeResult> {
    const upstream = this.#upstream;
    return await new Promise<ExchangeResult>((resolve) => {
      const onClientClose = (): void => {
        upstream.destroy();
        const unresponsiveMs = this.#wasSent ? this.#clock.monotonicMs() - this.#sentMs : 0;
        const status = response.statusCode;
        resolve(response.headersSent ? { kind: 'done', status } : { kind: 'abandoned', unresponsiveMs });
      };
      response.on('close', onClientClose);
      upstream.on('socket', (socket) => this.#connect(socket, request));
      upstream.on('response', (upstreamResponse) => this.#respond(upstreamResponse, request, response));
      upstream.on('error', (error) => {
        // A member may respond and close the connection before it has received the whole request.
        if (this.#isComplete) return;
        // With the response begun, the client must notice that the rest is missing.
        if (response.headersSent) response.destroy();
        else resolve({ kind: 'failed', error, wasSent: this.#wasSent });
      });
      upstream.on('close', () => {
        this.#timer?.cancel();
        if (!response.headersSent) response.off('close', onClientClose);
      });
    });
  }

  #connect(socket: Socket, request: IncomingRequest): void {
    this.#setTimeout(this.#timeouts.dialMs, 'no connection');
    const isTls = 'encrypted' in socket;
    socket.once(isTls ? 'secureConnect' : 'connect', () => {
      this.#wasSent = true;
      this.#sentMs = this.#clock.monotonicMs();
      this.#setTimeout(this.#timeouts.readMs, 'no response');
      // If the member has rejected the request and closed the connection, its response is read between two chunks;
      // writing first would fail and lose the response.
      const body = hasBody(request) ? request.pipe(onePerTick(this.#clock)) : request;
      pump(body, this.#upstream, { readMs: 0, writeMs: this.#timeouts.writeMs }, this.#clock, () =>
        this.#fail(`the member read nothing for ${this.#timeouts.writeMs / 1000} s`),
      );
    });
  }

  #respond(upstreamResponse: IncomingMessage, request: IncomingRequest, response: OutgoingResponse): void {
    this.#timer?.cancel();
    upstreamResponse.on('error', () => response.destroy());
    if (response.destroyed) return;
    const headers = [...presetHeaders(response), ...responseHeaders(upstreamResponse)];
    // The rest of the request may never be read.
    if (!request.complete) headers.push('Connection', 'close');
    response.statusMessage = upstreamResponse.statusMessage;
    response.writeHead(upstreamResponse.statusCode ?? 502, headers);
    // A long poll gets its headers immediately, and its body when something changes.
    response.flushHeaders();
    this.#response = response;
    this.#lastReceivedMs = this.#clock.monotonicMs();
    upstreamResponse.on('end', () => {
      this.#isComplete = true;
    });
    upstreamResponse.on('data', () => {
      this.#lastReceivedMs = this.#clock.monotonicMs();
    });
    const { readMs } = this.#timeouts;
    pump(upstreamResponse, response, { readMs, writeMs: 0 }, this.#clock, () =>
      this.#fail(`the member sent nothing for ${readMs / 1000} s`),
    );
  }

  #setTimeout(ms: number, problem: string): void {
    this.#timer?.cancel();
    this.#timer =
      ms === 0 ? undefined : this.#clock.schedule(ms, () => this.#fail(`${problem} within ${ms / 1000} s`));
  }

  #fail(reason: string): void {
    this.#upstream.destroy(new Error(reason));
  }
}

/** Passes chunks on unchanged, and yields to the event loop before each. */
function onePerTick(clock: Clock): Transform {
  return new Transform({
    objectMode: true,
    highWaterMark: 1,
    transform: callbackify(async (chunk: Buffer, _encoding: BufferEncoding) => {
      await clock.yield();
      return chunk;
    }),
  });
}

interface PumpLimits {
  /** How long to wait for more data, and for the receiver to accept data, in milliseconds; 0: no limit. */
  readonly readMs: number;
  readonly writeMs: number;
}

/**
 * Copies a body as fast as the receiver accepts it, and then ends the receiver. Calls `onTimeout` if a read or a write
 * takes too long. Stops when `from` closes.
 */
function pump(
  from: Readable,
  to: Writable,
  { readMs, writeMs }: PumpLimits,
  clock: Clock,
  onTimeout: () => void,
): void {
  // An earlier attempt has already consumed the stream.
  if (from.readableEnded) {
    to.end();
    return;
  }
  let timer: Timer | undefined;
  const armTimer = (side: 'read' | 'write'): void => {
    const ms = side === 'read' ? readMs : writeMs;
    timer?.cancel();
    timer = ms === 0 ? undefined : clock.schedule(ms, onTimeout);
  };
  const stop = (): void => timer?.cancel();
  from.on('data', (chunk: Buffer) => {
    if (to.write(chunk)) {
      armTimer('read');
      return;
    }
    from.pause();
    armTimer('write');
  });
  to.on('drain', () => {
    armTimer('read');
    from.resume();
  });
  from.on('end', () => {
    stop();
    to.end();
  });
  from.on('close', stop);
  to.on('close', stop);
  armTimer('read');
}
