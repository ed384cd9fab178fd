import type { Clock, Log } from '../../lib/io/index.ts';
import type { Caller } from '../../store/auth/index.ts';
import type { OpenStream, StreamCall, StreamHandler } from '../grpc/call.ts';
import { type GrpcStatus, Status, toGrpcStatus } from '../grpc/status.ts';
import type { Batcher } from '../http/batcher.ts';
import type { OutgoingResponse } from '../http/messages.ts';
import { drained, writeHead } from '../http/response.ts';
import type { GatewayErrors } from './errors.ts';

export interface JsonStreamOptions {
  readonly caller: Caller;
  readonly open: OpenStream<unknown, unknown>;
  /** The messages of the client. */
  readonly requests: readonly unknown[];
  readonly encode: (response: unknown) => Buffer;
  /** Formats an encoded message as JSON, in parts. */
  readonly format: (message: Buffer) => Iterable<string>;
  readonly response: OutgoingResponse;
  readonly batcher: Batcher;
  readonly errors: GatewayErrors;
  readonly clock: Clock;
  readonly log: Log;
  /** Called once, when the response has been sent or the client has disconnected. */
  readonly onEnd: (code: Status) => void;
}

/** Size of unsent responses above which no more requests are passed to the handler. */
const MAX_UNSENT_BYTES = 64 * 1024;
const RESULT_START = Buffer.from('{"result":');
const RESULT_END = Buffer.from('}\n');

/**
 * A streaming call whose client receives each response as a line of JSON. A response is formatted when the client has
 * received the previous ones.
 */
export class JsonStream implements StreamCall<unknown> {
  readonly caller: Caller;
  unsentBytes = 0;
  readonly #options: JsonStreamOptions;
  readonly #handler: StreamHandler<unknown>;
  #nextRequest = 0;
  #isPaused = false;
  readonly #queue: Buffer[] = [];
  #hasEnded = false;
  #failure: GrpcStatus | undefined;

  constructor(options: JsonStreamOptions) {
    this.#options = options;
    this.caller = options.caller;
    options.response.on('close', () => this.#close());
    this.#handler = options.open(this);
  }

  /** Starts passing the client's requests to the handler. */
  start(): void {
    this.#read();
  }

  /** Messages stay in this call's own queue until they are sent, so `unsentBytes` covers everything. */
  isBackpressured(): boolean {
    return false;
  }

  send(response: unknown): void {
    if (this.#hasEnded) return;
    const message = this.#options.encode(response);
    this.unsentBytes += message.length;
    if (this.#queue.push(message) === 1) this.#schedule();
  }

  end(failure?: GrpcStatus): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#failure = failure;
    if (this.#queue.length === 0) this.#schedule();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#read();
  }

  #read(): void {
    const { requests, log } = this.#options;
    try {
      while (!this.#isPaused && !this.#hasEnded && this.unsentBytes <= MAX_UNSENT_BYTES) {
        const at = this.#nextRequest++;
        if (at < requests.length) this.#handler.onMessage(requests[at]);
        else {
          if (at === requests.length) this.#handler.onHalfClose();
          return;
        }
      }
    } catch (error) {
      this.end(toGrpcStatus(error, log));
      void this.#handler.onCancel();
    }
  }

  /**
   * Schedules the next message, or else the end. Each needs an iteration of the event loop to itself: Node.js joins
   * the writes of one tick into one HTTP chunk.
   */
  #schedule(): void {
    this.#options.batcher.add({ flush: () => void this.#sendNext() });
  }

  async #sendNext(): Promise<void> {
    const [message] = this.#queue;
    if (message === undefined) return this.#finish();
    const { log } = this.#options;
    try {
      await this.#write(message);
    } catch (error) {
      this.end(toGrpcStatus(error, log));
    }
    this.#queue.shift();
    this.unsentBytes -= message.length;
    if (this.#queue.length > 0 || this.#hasEnded) this.#schedule();
    if (this.#hasEnded) return;
    this.#handler.onReady?.();
    this.#read();
  }

  /** Writes a message as one HTTP chunk, as etcd does: clients such as etcd3gw parse each chunk by itself. */
  async #write(message: Buffer): Promise<void> {
    const { response, format, clock } = this.#options;
    this.#writeHead();
    const parts: Buffer[] = [];
    for (const part of format(message)) {
      // Formatting a large message at once would block the event loop.
      if (parts.length > 0) await clock.yield();
      if (response.destroyed) return;
      parts.push(Buffer.from(part));
    }
    if (!response.write(Buffer.concat([RESULT_START, ...parts, RESULT_END]))) await drained(response);
  }

  #finish(): void {
    const { response, errors } = this.#options;
    this.#writeHead();
    response.end(this.#failure === undefined ? '' : errors.streamTrailer(this.#failure));
  }

  #writeHead(): void {
    const { response, errors } = this.#options;
    if (response.headersSent || response.destroyed) return;
    const status = this.#failure === undefined ? 200 : errors.status(this.#failure);
    writeHead(response, { status, contentType: 'application/json' });
  }

  #close(): void {
    const { response, onEnd } = this.#options;
    const isCancelled = !response.writableFinished;
    onEnd(isCancelled ? Status.CANCELLED : (this.#failure?.code ?? Status.OK));
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    void this.#handler.onCancel();
  }
}
