import type { ClientRequest, IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { type Readable, Transform, type Writable } from 'node:stream';
import { callbackify } from 'node:util';
import type { Clock, Timer } from '../../lib/io/index.js';
import { hasBody } from '../http/body.js';
import { presetHeaders } from '../http/response.js';
import { responseHeaders } from './headers.js';

/** Limits for the requests to members, in milliseconds; 0: none. */
export interface HttpTimeouts {
  /** For connecting. */
  readonly dialMs: number;
  /** Without receiving anything from the member, once the request has been sent. */
  readonly readMs: number;
  /** Without being able to send more of the request. */
  readonly writeMs: number;
}

export type Outcome =
  | { readonly kind: 'done'; readonly status: number }
  /** The client has disconnected; `silentMs`: how long the member had not sent anything. */
  | { readonly kind: 'abandoned'; readonly silentMs: number }
  /** Nothing has been sent to the client, and if `wasSent` is false, nothing to the member. */
  | { readonly kind: 'failed'; readonly error: Error; readonly wasSent: boolean };

/** A response without new data for this long is waiting for a change. */
const WAIT_MS = 500;

/** One request to one member. */
export class Exchange {
  readonly #upstream: ClientRequest;
  readonly #timeouts: HttpTimeouts;
  readonly #clock: Clock;
  #wasSent = false;
  #sentMs = 0;
  #timer: Timer | undefined;
  #response: ServerResponse | undefined;
  #heardMs = 0;
  #isComplete = false;

  constructor(upstream: ClientRequest, ports: { readonly timeouts: HttpTimeouts; readonly clock: Clock }) {
    this.#upstream = upstream;
    this.#timeouts = ports.timeouts;
    this.#clock = ports.clock;
  }

  /** Ends a long poll or a stream of events that is waiting for a change. */
  endWait(): void {
    if (this.#response !== undefined && this.#clock.monotonicMs() - this.#heardMs >= WAIT_MS)
      this.#response.destroy();
  }

  /** Never rejects. */
  async run(request: IncomingMessage, response: ServerResponse): Promise<Outcome> {
    const upstream = this.#upstream;
    return await new Promise<Outcome>((resolve) => {
      const leave = (): void => {
        upstream.destroy();
        const silentMs = this.#wasSent ? this.#clock.monotonicMs() - this.#sentMs : 0;
        const status = response.statusCode;
        resolve(response.headersSent ? { kind: 'done', status } : { kind: 'abandoned', silentMs });
      };
      response.on('close', leave);
      upstream.on('socket', (socket) => this.#connect(socket, request));
      upstream.on('response', (answer) => this.#respond(answer, request, response));
      upstream.on('error', (error) => {
        // A member may respond and close the connection before it has received the whole request.
        if (this.#isComplete) return;
        // With the response begun, the client must notice that the rest is missing.
        if (response.headersSent) response.destroy();
        else resolve({ kind: 'failed', error, wasSent: this.#wasSent });
      });
      upstream.on('close', () => {
        this.#timer?.cancel();
        if (!response.headersSent) response.off('close', leave);
      });
    });
  }

  #connect(socket: Socket, request: IncomingMessage): void {
    this.#limit(this.#timeouts.dialMs, 'no connection');
    const isTls = 'encrypted' in socket;
    socket.once(isTls ? 'secureConnect' : 'connect', () => {
      this.#wasSent = true;
      this.#sentMs = this.#clock.monotonicMs();
      this.#limit(this.#timeouts.readMs, 'no response');
      const body = hasBody(request) ? readingFirst(request, this.#clock) : request;
      pump(body, this.#upstream, { readMs: 0, writeMs: this.#timeouts.writeMs }, this.#clock, () =>
        this.#fail(`the member read nothing for ${this.#timeouts.writeMs / 1000} s`),
      );
    });
  }

  #respond(answer: IncomingMessage, request: IncomingMessage, response: ServerResponse): void {
    this.#timer?.cancel();
    answer.on('error', () => response.destroy());
    if (response.destroyed) return;
    const headers = [...presetHeaders(response), ...responseHeaders(answer)];
    // The rest of the request may never be read.
    if (!request.complete) headers.push('Connection', 'close');
    response.writeHead(answer.statusCode ?? 502, answer.statusMessage, headers);
    // A long poll gets its headers immediately, and its body when something changes.
    response.flushHeaders();
    this.#response = response;
    this.#heardMs = this.#clock.monotonicMs();
    answer.on('end', () => {
      this.#isComplete = true;
    });
    answer.on('data', () => {
      this.#heardMs = this.#clock.monotonicMs();
    });
    const { readMs } = this.#timeouts;
    pump(answer, response, { readMs, writeMs: 0 }, this.#clock, () =>
      this.#fail(`the member sent nothing for ${readMs / 1000} s`),
    );
  }

  #limit(ms: number, what: string): void {
    this.#timer?.cancel();
    this.#timer =
      ms === 0 ? undefined : this.#clock.schedule(ms, () => this.#fail(`${what} within ${ms / 1000} s`));
  }

  #fail(reason: string): void {
    this.#upstream.destroy(new Error(reason));
  }
}

/**
 * A request's body that waits a turn of the event loop before each piece. If the member has refused the request and
 * closed the connection, its response is read in that turn; writing first would fail and lose the response.
 */
function readingFirst(request: IncomingMessage, clock: Clock): Readable {
  return request.pipe(
    new Transform({
      transform: callbackify(async (chunk: Buffer, _encoding: BufferEncoding) => {
        await clock.yield();
        return chunk;
      }),
    }),
  );
}

interface PumpLimits {
  /** How long to wait for more data, and for the receiver to accept data, in milliseconds; 0: no limit. */
  readonly readMs: number;
  readonly writeMs: number;
}

/**
 * Copies a body as fast as the receiver accepts it, and then ends the receiver. Calls `stalled` if one of them takes too
 * long. Stops when `from` closes.
 */
function pump(
  from: Readable,
  to: Writable,
  { readMs, writeMs }: PumpLimits,
  clock: Clock,
  stalled: () => void,
): void {
  // An earlier attempt has read it.
  if (from.readableEnded) {
    to.end();
    return;
  }
  let timer: Timer | undefined;
  const expect = (side: 'read' | 'write'): void => {
    const ms = side === 'read' ? readMs : writeMs;
    timer?.cancel();
    timer = ms === 0 ? undefined : clock.schedule(ms, stalled);
  };
  const stop = (): void => timer?.cancel();
  from.on('data', (chunk: Buffer) => {
    if (to.write(chunk)) {
      expect('read');
      return;
    }
    from.pause();
    expect('write');
  });
  to.on('drain', () => {
    expect('read');
    from.resume();
  });
  from.on('end', () => {
    stop();
    to.end();
  });
  from.on('close', stop);
  to.on('close', stop);
  expect('read');
}
