import type { Duplex } from 'node:stream';
import type { RequestBudget } from '../listener/request-budget.js';
import { ByteQueue } from './byte-queue.js';
import { CODE } from './errors.js';
import { FLAG, FRAME, MAX_WINDOW } from './frames.js';
import type { BlockedStream, Output } from './output.js';
import type { RequestHeaders } from './request-headers.js';

/** Makes {@link Http2Stream.end} end a response without trailers. */
export const NO_TRAILERS = Buffer.alloc(0);

/** Receives the events of a stream until this side has ended it. */
export interface StreamReceiver {
  /**
   * The next part of the request; empty if only its end has arrived (see {@link Http2Stream.isRequestComplete}). The
   * buffer stays valid after the call.
   */
  onData(bytes: Buffer): void;
  /** Some of the queued data has been sent. */
  onReady(): void;
  /** The client has reset the stream, or the connection is lost. */
  onAbort(): void;
}

/** Receives each request; must call {@link Http2Stream.setReceiver} before it returns, unless it ends the stream. */
export type ServeStream = (stream: Http2Stream) => void;

/** The part of a connection that its streams use. */
export interface StreamOwner {
  readonly socket: Duplex;
  readonly output: Output;
  readonly requestBudget: RequestBudget | undefined;
  /** Bytes of a request that the client may send before they are read. */
  readonly streamWindow: number;
  /** Calls back when the client acknowledges a ping; never if the connection is lost first. */
  ping(onAck: () => void): void;
  /** Counts a cancelled stream toward the limit of concurrent streams until the work for it has ended. */
  keepSlotUntil(work: Promise<void>): void;
  /** Asks the client to send no more requests, and closes the connection after the last response. */
  drain(reason: string): void;
  /** The stream has ended on this side. `isEarly`: the client may still send something for it. */
  onStreamClosed(stream: Http2Stream, isEarly: boolean): void;
}

/** One request and its response. */
export class Http2Stream implements BlockedStream {
  readonly id: number;
  readonly headers: RequestHeaders;
  /**
   * The kind of request, for {@link isBackpressured}. May be set before anything is written, to one of a fixed number of
   * names.
   */
  kind = '';
  /** False if the request has ended with its headers. */
  hasBody = true;
  isRequestComplete = false;
  headersSent = false;
  /** Data that is queued because of flow control. */
  unsentBytes = 0;
  /** Whether this side has ended the stream, or the client has reset it. */
  isClosed = false;
  readonly #owner: StreamOwner;
  #receiver: StreamReceiver | undefined;
  /** Bytes that the client may still send. */
  #receiveWindow: number;
  #receivedBytes = 0;
  #isPaused = false;
  #sendWindow: number;
  readonly #queue = new ByteQueue();
  /** The part of the request that the receiver still has in memory. */
  #retainedBytes = 0;
  /** All memory that is charged to this stream: headers, retained request data and queued responses. */
  #memoryBytes = 0;
  #trailers: Buffer | undefined;

  constructor(id: number, headers: RequestHeaders, sendWindow: number, owner: StreamOwner) {
    this.id = id;
    this.headers = headers;
    this.#sendWindow = sendWindow;
    this.#owner = owner;
    this.#receiveWindow = owner.streamWindow;
  }

  get socket(): Duplex {
    return this.#owner.socket;
  }

  /** Must be called synchronously when the stream is opened. */
  setReceiver(receiver: StreamReceiver): void {
    this.#receiver = receiver;
  }

  /** Sends the response's headers, which must precede any data. With `isEnd`, they are the whole response. */
  respond(block: Buffer, isEnd = false): void {
    if (this.isClosed) return;
    this.headersSent = true;
    this.#owner.output.headers(this.id, block, isEnd);
    if (isEnd) this.#end();
  }

  /** Sends or queues the data. It isn't copied, so it must never be modified afterwards. */
  write(data: Buffer | readonly Buffer[]): void {
    if (this.isClosed) return;
    if (Buffer.isBuffer(data)) this.#queue.push(data);
    else for (const bytes of data) this.#queue.push(bytes);
    // If earlier data is queued, this stream has to wait like the others.
    let canSend = this.unsentBytes === 0;
    while (canSend && this.#queue.length > 0) canSend = this.#sendFrame();
    this.#updateUnsent();
    if (this.#queue.length > 0 && this.#sendWindow > 0) this.#owner.output.enqueue(this);
  }

  /** Ends the response once everything is sent. */
  end(trailers: Buffer): void {
    if (this.isClosed) return;
    this.#trailers = trailers;
    if (this.#queue.length === 0) this.#finish(trailers);
  }

  reset(code: number): void {
    if (this.isClosed) return;
    this.#owner.output.frames.reset(this.id, code);
    this.#close(true);
  }

  /** Calls back when the client acknowledges a ping; never if the connection is lost first. */
  ping(onAck: () => void): void {
    this.#owner.ping(onAck);
  }

  /** Makes the client use a new connection for further requests. Active ones aren't affected. */
  drainConnection(): void {
    this.#owner.drain('connect again for further requests');
  }

  /** Must be called if the receiver's work continues after the client has cancelled the stream. */
  keepSlotUntil(work: Promise<void>): void {
    this.#owner.keepSlotUntil(work);
  }

  /**
   * Whether so many responses of this {@link kind} are queued for this client that no more should be created. If so,
   * {@link StreamReceiver.onReady} is called when that may have changed.
   */
  isBackpressured(): boolean {
    return this.#owner.output.isBackpressured(this, this.kind);
  }

  /** Records how much of the request the receiver has in memory, because it is incomplete or paused. */
  setRetainedBytes(bytes: number): void {
    if (bytes === this.#retainedBytes || this.isClosed) return;
    const delta = bytes - this.#retainedBytes;
    this.#retainedBytes = bytes;
    this.#owner.requestBudget?.set(this, bytes);
    this.trackMemory(delta);
  }

  /**
   * Charges memory to this stream, or releases it if `bytes` is negative. Resets the stream if the server's budget is
   * exceeded.
   */
  trackMemory(bytes: number): void {
    if (this.isClosed) return;
    this.#memoryBytes += bytes;
    if (!this.#owner.output.trackMemory(bytes)) this.evict();
  }

  /** Resets the stream to free its memory. */
  evict(): void {
    if (this.isClosed) return;
    this.reset(CODE.enhanceYourCalm);
    // Deferred, because the receiver may be in the middle of a call to this stream.
    queueMicrotask(() => this.#receiver?.onAbort());
  }

  /** While paused, the client's window isn't replenished. Data that still arrives is passed to the receiver. */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#replenishReceiveWindow();
  }

  onBackpressureEased(): void {
    this.#receiver?.onReady();
  }

  sendNext(): void {
    this.#sendFrame();
    this.#updateUnsent();
    if (this.#queue.length > 0) {
      if (this.#sendWindow > 0) this.#owner.output.enqueue(this);
    } else if (this.#trailers !== undefined) {
      this.#finish(this.#trailers);
      return;
    }
    this.#receiver?.onReady();
  }

  /**
   * Applies a WINDOW_UPDATE or a change of settings, which may make the window negative. Returns false if it overflows.
   */
  adjustSendWindow(bytes: number): boolean {
    this.#sendWindow += bytes;
    if (this.#sendWindow > 0 && this.#queue.length > 0) this.#owner.output.enqueue(this);
    return this.#sendWindow <= MAX_WINDOW;
  }

  /**
   * Passes a part of the request to the receiver. `frameBytes` is its length with padding. Returns the code of a stream
   * error, or CODE.none.
   */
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
    this.isRequestComplete = isEnd;
    this.#receiver?.onData(bytes);
    this.#replenishReceiveWindow();
    return CODE.none;
  }

  /** Resets the stream because of a stream error (RFC 9113, section 5.4.2). */
  fail(code: number): void {
    if (this.isClosed) return;
    this.reset(code);
    this.#receiver?.onAbort();
  }

  /** The client has reset the stream, or the connection is lost. */
  abort(): void {
    if (this.isClosed) return;
    this.#close(false);
    this.#receiver?.onAbort();
  }

  #replenishReceiveWindow(): void {
    const { streamWindow } = this.#owner;
    const bytes = streamWindow - this.#receiveWindow;
    if (this.#isPaused || this.isRequestComplete || this.isClosed || bytes < streamWindow / 2) return;
    this.#receiveWindow = streamWindow;
    this.#owner.output.frames.windowUpdate(this.id, bytes);
  }

  /** Returns false if the windows or the socket have no room. */
  #sendFrame(): boolean {
    const bytes = this.#owner.output.data(this.id, this.#queue, this.#sendWindow);
    this.#sendWindow -= bytes;
    return bytes > 0;
  }

  /** Must be called after the queue has changed. */
  #updateUnsent(): void {
    const delta = this.#queue.length - this.unsentBytes;
    if (delta === 0) return;
    this.unsentBytes += delta;
    this.#owner.output.addUnsent(this.kind, delta);
    this.trackMemory(delta);
  }

  #finish(trailers: Buffer): void {
    if (trailers === NO_TRAILERS) this.#owner.output.frames.frame(FRAME.data, FLAG.endStream, this.id);
    else this.#owner.output.headers(this.id, trailers, true);
    this.#end();
  }

  /** The response is complete. The client needn't send the rest of its request. */
  #end(): void {
    if (!this.isRequestComplete) this.#owner.output.frames.reset(this.id, CODE.none);
    this.#close(!this.isRequestComplete);
  }

  #close(isEarly: boolean): void {
    this.setRetainedBytes(0);
    this.#queue.clear();
    this.#updateUnsent();
    this.trackMemory(-this.#memoryBytes);
    this.isClosed = true;
    this.#owner.output.remove(this, this.kind);
    this.#owner.onStreamClosed(this, isEarly);
  }
}
