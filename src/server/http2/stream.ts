import type { Duplex } from 'node:stream';
import type { RequestBudget } from '../listener/request-budget.js';
import { CODE } from './errors.js';
import { MAX_WINDOW } from './frames.js';
import type { Output, WaitingStream } from './output.js';
import type { RequestHeaders } from './request-headers.js';

/** Receives what happens to a stream, until this side has ended it. */
export interface StreamReceiver {
  /** The next part of the request, empty if only its end arrives: see {@link Http2Stream.hasRequest}. It remains valid. */
  data(bytes: Buffer): void;
  /** Some of the data that had to wait has been sent. */
  sent(): void;
  /** The client has reset the stream, or the connection is lost. */
  aborted(): void;
}

/** Receives each request; must call {@link Http2Stream.receiveWith} before it returns, unless it ends the stream. */
export type ServeStream = (stream: Http2Stream) => void;

/** The part of a connection that its streams use. */
export interface StreamPort {
  readonly socket: Duplex;
  readonly output: Output;
  readonly requests: RequestBudget | undefined;
  /** Bytes of a request that the client may send before they are read. */
  readonly streamWindow: number;
  /** Calls back when the client has responded; never if the connection is lost before. */
  ping(responded: () => void): void;
  /** The work for a stream that the client has left counts as a stream until then. */
  occupy(work: Promise<void>): void;
  /** The stream has ended on this side. `isEarly`: the client may still send something for it. */
  ended(stream: Http2Stream, isEarly: boolean): void;
}

/** One request and its response. */
export class Http2Stream implements WaitingStream {
  readonly id: number;
  readonly headers: RequestHeaders;
  /** Whether the request is complete. */
  hasRequest = false;
  /** Whether headers have been sent. */
  hasResponse = false;
  /** Data that waits for the client. */
  unsentBytes = 0;
  /** Whether this side has ended it, or the client has reset it. */
  isOver = false;
  readonly #port: StreamPort;
  #receiver: StreamReceiver | undefined;
  /** Bytes that the client may still send. */
  #receiveWindow: number;
  #receivedBytes = 0;
  #isPaused = false;
  #sendWindow: number;
  readonly #queue: Buffer[] = [];
  /** Offset in the first buffer of the queue. */
  #from = 0;
  /** The part of the request that the receiver keeps. */
  #keptBytes = 0;
  /** All memory that is used for the client. */
  #heldBytes = 0;
  #trailers: Buffer | undefined;

  constructor(id: number, headers: RequestHeaders, sendWindow: number, port: StreamPort) {
    this.id = id;
    this.headers = headers;
    this.#sendWindow = sendWindow;
    this.#port = port;
    this.#receiveWindow = port.streamWindow;
  }

  get socket(): Duplex {
    return this.#port.socket;
  }

  /** To be called at once when the stream is opened. */
  receiveWith(receiver: StreamReceiver): void {
    this.#receiver = receiver;
  }

  /** Sends the response's headers, which must be the first; `isEnd`: there is nothing else. */
  respond(block: Buffer, isEnd = false): void {
    if (this.isOver) return;
    this.hasResponse = true;
    this.#port.output.headers(this.id, block, isEnd);
    if (isEnd) this.#end();
  }

  write(bytes: Buffer): void {
    if (this.isOver) return;
    const from = this.#queue.length === 0 ? this.#send(bytes) : 0;
    if (from === bytes.length) return;
    if (this.#queue.length === 0) this.#from = from;
    this.#queue.push(bytes);
    this.#wait(bytes.length - from);
    if (!this.isOver && this.#sendWindow > 0) this.#port.output.wait(this);
  }

  /** Ends the response once everything is sent. */
  end(trailers: Buffer): void {
    if (this.isOver) return;
    this.#trailers = trailers;
    if (this.#queue.length === 0) this.#finish(trailers);
  }

  reset(code: number): void {
    if (this.isOver) return;
    this.#port.output.frames.reset(this.id, code);
    this.#close(true);
  }

  /** Calls back when the client has responded; never if the connection is lost before. */
  ping(responded: () => void): void {
    this.#port.ping(responded);
  }

  /** To be called if the receiver still works for a client that has left. */
  occupy(work: Promise<void>): void {
    this.#port.occupy(work);
  }

  /**
   * Whether too many responses wait for this client, so that another request should not be served yet. If so,
   * {@link StreamReceiver.sent} is called when that may have changed.
   */
  mustWait(): boolean {
    return this.#port.output.mustWait(this);
  }

  /** The receiver keeps so much of the request, because it isn't complete or has to wait. */
  keep(bytes: number): void {
    if (bytes === this.#keptBytes || this.isOver) return;
    const more = bytes - this.#keptBytes;
    this.#keptBytes = bytes;
    this.#port.requests?.set(this, bytes);
    this.hold(more);
  }

  /** Counts memory that is used for the client, or is free again. Resets the stream if the server holds too much. */
  hold(bytes: number): void {
    if (this.isOver) return;
    this.#heldBytes += bytes;
    if (!this.#port.output.hold(bytes)) this.evict();
  }

  /** Resets the stream to free its memory. */
  evict(): void {
    if (this.isOver) return;
    this.reset(CODE.enhanceYourCalm);
    // Not now: the receiver may be doing something with this stream.
    queueMicrotask(() => this.#receiver?.aborted());
  }

  /** While paused, the client may send only as much as its window has room for. It is still passed on. */
  pause(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#widenReceiveWindow();
  }

  retry(): void {
    this.#receiver?.sent();
  }

  sendNext(): void {
    const [bytes] = this.#queue;
    if (bytes === undefined) return;
    const from = this.#from;
    this.#from = this.#sendFrame(bytes, from);
    this.#wait(from - this.#from);
    if (this.#from === bytes.length) {
      this.#queue.shift();
      this.#from = 0;
    }
    if (this.#queue.length > 0) {
      if (this.#sendWindow > 0) this.#port.output.wait(this);
    } else if (this.#trailers !== undefined) {
      this.#finish(this.#trailers);
      return;
    }
    this.#receiver?.sent();
  }

  /** The client's window has changed; a change of settings may make it negative. Returns false if it is too large. */
  widen(bytes: number): boolean {
    this.#sendWindow += bytes;
    if (this.#sendWindow > 0 && this.#queue.length > 0) this.#port.output.wait(this);
    return this.#sendWindow <= MAX_WINDOW;
  }

  /** Passes a part of the request on. `frameBytes` is its length with padding. Returns the code of the client's error. */
  receive(bytes: Buffer, frameBytes: number, isEnd: boolean): number {
    const { contentLength } = this.headers;
    this.#receiveWindow -= frameBytes;
    if (this.#receiveWindow < 0) return CODE.flowControl;
    this.#receivedBytes += bytes.length;
    if (
      contentLength >= 0 &&
      (isEnd ? this.#receivedBytes !== contentLength : this.#receivedBytes > contentLength)
    )
      return CODE.protocol;
    this.hasRequest = isEnd;
    this.#receiver?.data(bytes);
    this.#widenReceiveWindow();
    return CODE.none;
  }

  /** The client has broken a rule. */
  fail(code: number): void {
    if (this.isOver) return;
    this.reset(code);
    this.#receiver?.aborted();
  }

  /** The client has reset the stream, or the connection is lost. */
  abort(): void {
    if (this.isOver) return;
    this.#close(false);
    this.#receiver?.aborted();
  }

  #widenReceiveWindow(): void {
    const { streamWindow } = this.#port;
    const bytes = streamWindow - this.#receiveWindow;
    if (this.#isPaused || this.hasRequest || this.isOver || bytes < streamWindow / 2) return;
    this.#receiveWindow = streamWindow;
    this.#port.output.frames.windowUpdate(this.id, bytes);
  }

  /** Sends what the windows allow; returns how far it came. */
  #send(bytes: Buffer): number {
    for (let at = 0; ; ) {
      const end = this.#sendFrame(bytes, at);
      if (end === at) return at;
      at = end;
    }
  }

  #sendFrame(bytes: Buffer, from: number): number {
    const to = Math.min(bytes.length, from + this.#sendWindow);
    const end = this.#port.output.data(this.id, bytes, from, to);
    this.#sendWindow -= end - from;
    return end;
  }

  #wait(bytes: number): void {
    this.unsentBytes += bytes;
    this.#port.output.unsentBytes += bytes;
    this.hold(bytes);
  }

  #finish(trailers: Buffer): void {
    this.#port.output.headers(this.id, trailers, true);
    this.#end();
  }

  /** The response is complete. The client needn't send the rest of its request. */
  #end(): void {
    if (!this.hasRequest) this.#port.output.frames.reset(this.id, CODE.none);
    this.#close(!this.hasRequest);
  }

  #close(isEarly: boolean): void {
    this.keep(0);
    this.hold(-this.#heldBytes);
    this.#port.output.unsentBytes -= this.unsentBytes;
    this.unsentBytes = 0;
    this.isOver = true;
    this.#port.output.forget(this);
    this.#queue.length = 0;
    this.#port.ended(this, isEarly);
  }
}
