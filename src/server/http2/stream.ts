import { constants, type OutgoingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import type { Duplex } from 'node:stream';
import type { RequestBudget } from '../connection/request-budget.ts';
import { CHUNK_OVERHEAD_BYTES } from '../http/body.ts';
import type { Backlog, WaitingStream } from './backlog.ts';
import type { RequestHeaders } from './request-headers.ts';

const NO_BYTES = Buffer.alloc(0);
/** The parts of a write are joined if they have less than this in all: a copy costs less than a write for each. */
const MAX_JOINED_BYTES = 4 * 1024;
/** Keeps the response open until {@link Http2Stream.end} has sent its trailers. */
const WITH_TRAILERS = { waitForTrailers: true };

/** Receives the events of a stream until this side has ended it. */
export interface StreamReceiver {
  /**
   * The next part of the request; empty at its end (see {@link Http2Stream.isRequestComplete}). The buffer stays valid
   * after the call, but keeps all data in memory that was read from the socket with it.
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
  readonly requestBudget: RequestBudget | undefined;
  /** The queued responses to one kind of request. */
  backlog(kind: string): Backlog;
  /** Charges memory, or releases it if `bytes` is negative. Returns false if the stream must be reset. */
  trackMemory(bytes: number): boolean;
  /** Calls back when the client acknowledges a ping; never if the connection is lost first. */
  ping(onAck: () => void): void;
  /** Counts a cancelled stream toward the limit of concurrent streams until the work for it has ended. */
  keepSlotUntil(work: Promise<void>): void;
  /** Asks the client to send no more requests, and closes the connection after the last response. */
  drain(): void;
  /** The client has sent something. */
  onActivity(): void;
  /** `isCancelled`: by the client. */
  onStreamClosed(isCancelled: boolean): void;
}

/**
 * - `open`: the response isn't complete.
 * - `ending`: it is, but hasn't been sent.
 * - `reset`: this side has reset the stream.
 * - `closed`: Node.js has released the stream.
 */
type State = 'open' | 'ending' | 'reset' | 'closed';

/**
 * One request and its response: a stream of `node:http2` whose memory is accounted for, and whose methods never throw.
 *
 * A stream ends only after the current iteration of the event loop has read its input. The limit of concurrent streams
 * therefore also limits the requests that a connection can start in one iteration.
 */
export class Http2Stream implements WaitingStream {
  readonly headers: RequestHeaders;
  /** False if the request has ended with its headers. */
  readonly hasBody: boolean;
  /**
   * The kind of request, for {@link isBackpressured}. May be set before anything is written, to one of a fixed number of
   * names.
   */
  kind = '';
  isRequestComplete = false;
  /** Data that hasn't been passed to the system yet. */
  unsentBytes = 0;
  readonly #native: ServerHttp2Stream;
  readonly #owner: StreamOwner;
  #state: State = 'open';
  #receiver: StreamReceiver | undefined;
  #isPaused = false;
  /** Whether Node's stream has ever been paused. From then on, what it buffers is charged to this one. */
  #chargesInput = false;
  /** The part of the request that the receiver still has in memory. */
  #retainedBytes = 0;
  /** All memory that is charged to this stream: itself, its request and its queued responses. */
  #memoryBytes = 0;

  constructor(native: ServerHttp2Stream, headers: RequestHeaders, owner: StreamOwner) {
    this.#native = native;
    this.#owner = owner;
    this.headers = headers;
    this.hasBody = !native.endAfterHeaders;
    native.on('data', (bytes: Buffer) => this.#onData(bytes));
    native.on('end', () => this.#onEnd());
    native.on('close', () => this.#onClose());
  }

  get socket(): Duplex {
    return this.#owner.socket;
  }

  get headersSent(): boolean {
    return this.#native.headersSent;
  }

  /** Whether this side has ended the stream, or the client has reset it. */
  get isClosed(): boolean {
    return this.#state !== 'open';
  }

  /** Must be called synchronously when the stream is opened. */
  setReceiver(receiver: StreamReceiver): void {
    this.#receiver = receiver;
  }

  /** Asks the client for the body of the request (RFC 9110, section 15.2.1). */
  sendContinue(): void {
    if (this.#isWritable) this.#native.additionalHeaders({ ':status': 100 });
  }

  /** Sends the response's headers, which must precede any data. With `isEnd`, they are the whole response. */
  respond(headers: OutgoingHttpHeaders, isEnd = false): void {
    if (!this.#isWritable) return;
    if (isEnd) {
      this.#stopReceiving('ending');
      setImmediate(() => this.#finish(() => this.#native.respond(headers, { endStream: true })));
      return;
    }
    try {
      this.#native.respond(headers, WITH_TRAILERS);
    } catch {
      this.fail(constants.NGHTTP2_INTERNAL_ERROR);
    }
  }

  /** Queues the data. It isn't copied, so it must never be modified afterwards. */
  write(parts: readonly Buffer[]): void {
    const native = this.#native;
    // Node.js ends the responses to HEAD, and those whose status allows no content.
    if (!this.#isWritable || native.writableEnded) return;
    const bytes = parts.reduce((sum, { length }) => sum + length, 0);
    const chunks = bytes < MAX_JOINED_BYTES ? [Buffer.concat(parts, bytes)] : parts;
    const memoryBytes = bytes + chunks.length * CHUNK_OVERHEAD_BYTES;
    this.trackMemory(memoryBytes);
    if (this.isClosed) return;
    this.#addUnsent(bytes);
    const onSent = () => this.#onSent(bytes, memoryBytes);
    native.cork();
    chunks.forEach(
      (chunk, index) => void native.write(chunk, index === chunks.length - 1 ? onSent : undefined),
    );
    native.uncork();
  }

  /** Ends the response once everything is sent. */
  end(trailers: OutgoingHttpHeaders = {}): void {
    if (!this.#isWritable) return;
    const native = this.#native;
    this.#stopReceiving('ending');
    if (native.writableEnded) this.#stopRequest();
    else native.on('wantTrailers', () => this.#finish(() => native.sendTrailers(trailers))).end();
  }

  /** Resets the stream with an error code of RFC 9113, section 7, and discards what is queued. */
  reset(code: number): void {
    if (this.#state === 'reset' || this.#state === 'closed') return;
    this.#stopReceiving('reset');
    setImmediate(() => {
      this.#native.close(code);
      this.#native.destroy();
    });
  }

  /** Resets the stream and tells its receiver, unless the response is complete. */
  fail(code: number): void {
    if (this.isClosed) return;
    this.reset(code);
    // Deferred, because the receiver may be in the middle of a call to this stream.
    queueMicrotask(() => this.#receiver?.onAbort());
  }

  /** Resets the stream to free its memory. */
  evict(): void {
    this.fail(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  }

  /** Calls back when the client acknowledges a ping; never if the connection is lost first. */
  ping(onAck: () => void): void {
    this.#owner.ping(onAck);
  }

  /** Makes the client use a new connection for further requests. Active ones aren't affected. */
  drainConnection(): void {
    this.#owner.drain();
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
    return !this.isClosed && this.#owner.backlog(this.kind).isFull(this);
  }

  onBackpressureEased(): void {
    if (!this.isClosed) this.#receiver?.onReady();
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
    if (this.#state === 'closed') return;
    this.#memoryBytes += bytes;
    if (!this.#owner.trackMemory(bytes)) this.evict();
  }

  /** While paused, the client's window isn't replenished. One more part of the request may still arrive. */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (!isPaused && this.#chargesInput) this.#native.resume();
  }

  get #isWritable(): boolean {
    return !this.isClosed && !this.#native.closed;
  }

  #onData(bytes: Buffer): void {
    if (this.#chargesInput) this.trackMemory(-bytes.length - CHUNK_OVERHEAD_BYTES);
    if (this.isClosed) return;
    this.#owner.onActivity();
    // Every unary call is paused after its request, and gets no more data. That is why the pause begins only here.
    const wasPaused = this.#isPaused;
    this.#receiver?.onData(bytes);
    if (wasPaused && this.#isPaused && !this.isClosed) this.#pause();
  }

  /**
   * A paused stream still buffers up to a window of data, and no event reports it. Each chunk is also a view that keeps
   * a whole read from the socket in memory. So chunks are copied and charged where they enter the buffer.
   */
  #pause(): void {
    const native = this.#native.pause();
    if (this.#chargesInput) return;
    this.#chargesInput = true;
    this.trackMemory(native.readableLength + CHUNK_OVERHEAD_BYTES);
    const push = native.push.bind(native);
    native.push = (chunk: Buffer | null) => {
      if (chunk === null) return push(null);
      this.trackMemory(chunk.length + CHUNK_OVERHEAD_BYTES);
      return push(Buffer.alloc(chunk.length, chunk));
    };
    // Node.js would close the stream only when its buffer has been read.
    native.on('aborted', () => native.resume());
  }

  #onEnd(): void {
    // Node.js also ends a request that was reset, or whose connection was lost.
    if (this.#native.closed) this.#native.destroy();
    else {
      this.isRequestComplete = true;
      if (!this.isClosed) this.#receiver?.onData(NO_BYTES);
    }
  }

  #addUnsent(bytes: number): void {
    this.unsentBytes += bytes;
    this.#owner.backlog(this.kind).unsentBytes += bytes;
  }

  #onSent(bytes: number, memoryBytes: number): void {
    if (this.#state === 'closed') return;
    this.#addUnsent(-bytes);
    this.trackMemory(-memoryBytes);
    this.#owner.backlog(this.kind).resumeWaiting();
    if (this.#isWritable) this.#receiver?.onReady();
  }

  /** Sends the last headers of the response. */
  #finish(send: () => void): void {
    if (this.#state !== 'ending' || this.#native.closed) return;
    try {
      send();
      this.#stopRequest();
    } catch {
      this.reset(constants.NGHTTP2_INTERNAL_ERROR);
    }
  }

  /**
   * Tells the client that it needn't send the rest of its request (RFC 9113, section 8.1). Unlike {@link reset}, this
   * doesn't overtake the end of the response.
   */
  #stopRequest(): void {
    if (!this.isRequestComplete) setImmediate(() => this.#native.close(constants.NGHTTP2_NO_ERROR));
  }

  #stopReceiving(state: Exclude<State, 'open'>): void {
    this.setRetainedBytes(0);
    this.#state = state;
    this.#owner.backlog(this.kind).remove(this);
    this.setPaused(false);
  }

  #onClose(): void {
    const previous = this.#state;
    this.#stopReceiving('closed');
    this.#addUnsent(-this.unsentBytes);
    this.#owner.trackMemory(-this.#memoryBytes);
    if (previous === 'open') this.#receiver?.onAbort();
    this.#owner.onStreamClosed(previous !== 'reset' && (previous === 'open' || this.#native.rstCode !== 0));
    this.#owner.backlog(this.kind).resumeWaiting();
  }
}
