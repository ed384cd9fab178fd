import type { Duplex } from 'node:stream';
import type { Clock, Log } from '../../lib/io/index.js';
import { KeepAlive } from '../../lib/io/index.js';
import type { RequestBudget } from '../listener/request-budget.js';
import { CODE, ConnectionError } from './errors.js';
import {
  DEFAULT_WINDOW,
  FLAG,
  FRAME,
  FrameReader,
  MAX_FRAME_BYTES,
  MAX_WINDOW,
  PREFACE,
  SETTING,
} from './frames.js';
import { HeaderBlock, withoutPadding } from './header-block.js';
import { HeaderDecoder, TABLE_BYTES } from './hpack/decoder.js';
import type { MemoryBudget } from './limits.js';
import {
  CONNECTION_WINDOW,
  FrameBudget,
  type Http2Limits,
  MAX_ENDED_EARLY,
  MAX_HEADER_BYTES,
  MAX_READ_BYTES,
  REPEATED_BYTES_PER_FRAME,
  STREAMS_PER_FRAME,
} from './limits.js';
import { Output } from './output.js';
import { RequestHeaders } from './request-headers.js';
import { Http2Stream, type ServeStream, type StreamOwner } from './stream.js';

const NO_BYTES = Buffer.alloc(0);
const LINGER_MS = 1_000;
/** How long a client may take to acknowledge the ping that is sent with the first GOAWAY frame. */
const ROUND_TRIP_MS = 1_000;
/**
 * Deletions per open stream after which the map of streams is copied, so that copying takes amortized constant time.
 */
const DELETIONS_PER_COPY = 8;

export interface ConnectionDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly limits: Http2Limits;
  readonly memory: MemoryBudget;
  /** An additional memory limit for partial requests, which is shared with HTTP/1. */
  readonly requestBudget?: RequestBudget;
  readonly serve: ServeStream;
  /**
   * The connection has frames to send: {@link Connection.flush} must be called at the end of this iteration of the
   * event loop.
   */
  readonly scheduleFlush: (connection: Connection) => void;
}

/** The server's side of an HTTP/2 connection (RFC 9113). Priorities are ignored, and nothing is pushed. */
export class Connection implements StreamOwner {
  readonly socket: Duplex;
  readonly output: Output;
  readonly requestBudget: RequestBudget | undefined;
  readonly streamWindow: number;
  readonly #deps: ConnectionDeps;
  readonly #frameBudget: FrameBudget;
  readonly #keepAlive: KeepAlive;
  readonly #reader: FrameReader;
  readonly #decoder = new HeaderDecoder(
    { tableBytes: TABLE_BYTES, listBytes: MAX_HEADER_BYTES },
    (fields, isComplete) => new RequestHeaders(fields, isComplete),
  );
  #streams = new Map<number, Http2Stream>();
  #deletions = 0;
  /** Number of cancelled requests that are still being worked on. */
  #cancelledInProgress = 0;
  /** Streams that this side ended before the client did, the oldest first. */
  readonly #endedEarly = new Set<number>();
  /** The callbacks of unacknowledged pings, by the number in their payload. */
  readonly #pings = new Map<number, () => void>();
  #lastPingId = 0;
  /** An incomplete header block, which a CONTINUATION frame must continue. */
  #block: HeaderBlock | undefined;
  #prefaceBytes = 0;
  /** Bytes received since the last flush. */
  #readBytes = 0;
  #hasSettings = false;
  #lastStreamId = 0;
  /** Initial window of the client's streams. */
  #sendWindow = DEFAULT_WINDOW;
  #receiveWindow = CONNECTION_WINDOW;
  #hasSentGoAway = false;
  #isDraining = false;
  #isClosed = false;
  #isEnding = false;

  constructor(socket: Duplex, deps: ConnectionDeps) {
    const { clock, limits, memory } = deps;
    this.socket = socket;
    this.#deps = deps;
    this.requestBudget = deps.requestBudget;
    this.streamWindow = limits.streamWindow;
    this.#reader = new FrameReader(limits.maxFrameBytes, (type, flags, id, payload) =>
      this.#onFrame(type, flags, id, payload),
    );
    this.#frameBudget = new FrameBudget(clock);
    this.output = new Output(socket, this.#frameBudget, memory, clock, () => deps.scheduleFlush(this));
    this.#keepAlive = new KeepAlive(
      clock,
      { intervalMs: limits.keepaliveIntervalMs, timeoutMs: limits.keepaliveTimeoutMs },
      () => this.output.frames.frame(FRAME.ping, 0, 0, Buffer.alloc(8)),
      () => socket.destroy(),
    );
    this.output.frames.settings([
      [SETTING.maxConcurrentStreams, limits.maxConcurrentStreams],
      [SETTING.initialWindowSize, limits.streamWindow],
      [SETTING.maxFrameSize, limits.maxFrameBytes],
      [SETTING.maxHeaderListSize, MAX_HEADER_BYTES],
    ]);
    this.output.frames.windowUpdate(0, CONNECTION_WINDOW - DEFAULT_WINDOW);
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('end', () => {
      this.#abortStreams();
      deps.scheduleFlush(this);
    });
    socket.on('close', () => this.#abortStreams());
  }

  flush(): void {
    if (this.#readBytes >= MAX_READ_BYTES && !this.#isClosed) this.socket.resume();
    this.#readBytes = 0;
    this.output.flush();
    if (this.#isClosed || (this.#isDraining && this.#streams.size === 0)) this.#end();
  }

  /**
   * Shuts down gracefully: asks the client to send no more requests, and closes the connection after the last response.
   * Requests that were already in flight are still served (RFC 9113, section 6.8).
   */
  drain(reason: string): void {
    if (this.#hasSentGoAway) return;
    this.#hasSentGoAway = true;
    this.output.frames.goAway(MAX_WINDOW, CODE.none, reason);
    this.ping(() => this.#sendFinalGoAway(reason));
    const timer = this.#deps.clock.schedule(ROUND_TRIP_MS, () => this.#sendFinalGoAway(reason));
    this.socket.once('close', () => timer.cancel());
  }

  #sendFinalGoAway(reason: string): void {
    if (this.#isDraining || this.#isClosed) return;
    this.#isDraining = true;
    this.output.frames.goAway(this.#lastStreamId, CODE.none, reason);
  }

  ping(onAck: () => void): void {
    const payload = Buffer.alloc(8);
    payload.writeUInt32BE(++this.#lastPingId);
    this.#pings.set(this.#lastPingId, onAck);
    this.output.frames.frame(FRAME.ping, 0, 0, payload);
  }

  #onPingAck(ping: number): void {
    const onAck = this.#pings.get(ping);
    this.#pings.delete(ping);
    onAck?.();
  }

  keepSlotUntil(work: Promise<void>): void {
    this.#cancelledInProgress++;
    void work.finally(() => this.#cancelledInProgress--);
  }

  onStreamClosed(stream: Http2Stream, isEarly: boolean): void {
    this.#streams.delete(stream.id);
    if (++this.#deletions > DELETIONS_PER_COPY * this.#streams.size) this.#copyStreams();
    if (isEarly) this.#rememberEndedEarly(stream.id);
    if (this.#isDraining && this.#streams.size === 0) this.#deps.scheduleFlush(this);
  }

  /**
   * V8 replaces the table of a Map after every few deletions. Once the Map is in the old generation of the heap, only a
   * full garbage collection frees these tables, and until then they keep ended streams and their requests in memory.
   * See docs/decisions/0010.
   */
  #copyStreams(): void {
    this.#streams = this.#streams.size === 0 ? new Map() : new Map(this.#streams);
    this.#deletions = 0;
  }

  #rememberEndedEarly(id: number): void {
    this.#endedEarly.add(id);
    const [oldest = 0] = this.#endedEarly;
    if (this.#endedEarly.size > MAX_ENDED_EARLY) this.#endedEarly.delete(oldest);
  }

  /** Closes the socket when everything is sent, and gives the client a moment to read it and to close its side. */
  #end(): void {
    if (this.#isEnding || this.socket.destroyed) return;
    this.#isEnding = true;
    const { socket } = this;
    const linger = () => {
      const timer = this.#deps.clock.schedule(LINGER_MS, () => socket.destroy());
      socket.once('close', () => timer.cancel());
    };
    if (this.#isClosed) linger();
    else socket.once('finish', linger);
    socket.end();
  }

  #receive(chunk: Buffer): void {
    if (this.#isClosed) return;
    this.#keepAlive.onActivity();
    this.#readBytes += chunk.length;
    if (this.#readBytes >= MAX_READ_BYTES) {
      this.socket.pause();
      this.#deps.scheduleFlush(this);
    }
    try {
      this.#reader.read(this.#prefaceBytes < PREFACE.length ? this.#withoutPreface(chunk) : chunk);
    } catch (error) {
      if (!(error instanceof ConnectionError))
        this.#deps.log.error({ err: error }, 'unexpected error in an HTTP/2 connection');
      const { code, message } =
        error instanceof ConnectionError ? error : { code: CODE.internal, message: '' };
      this.output.frames.goAway(this.#lastStreamId, code, message);
      this.#abortStreams();
      this.socket.pause();
    }
  }

  #withoutPreface(chunk: Buffer): Buffer {
    const from = this.#prefaceBytes;
    const bytes = Math.min(PREFACE.length - from, chunk.length);
    if (PREFACE.compare(chunk, 0, bytes, from, from + bytes) !== 0)
      throw ConnectionError.protocol('this is not the beginning of an HTTP/2 connection');
    this.#prefaceBytes += bytes;
    return chunk.subarray(bytes);
  }

  /** Aborts all streams. Frames that were already written are still sent. */
  #abortStreams(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#keepAlive.stop();
    for (const stream of this.#streams.values()) stream.abort();
  }

  #onFrame(type: number, flags: number, id: number, payload: Buffer): void {
    if (this.#isClosed) return;
    if (this.#block !== undefined && (type !== FRAME.continuation || id !== this.#block.stream))
      throw ConnectionError.protocol('expected a CONTINUATION frame');
    if (!this.#hasSettings && (type !== FRAME.settings || (flags & FLAG.ack) !== 0))
      throw ConnectionError.protocol('the first frame must be SETTINGS');
    switch (type) {
      case FRAME.data:
        this.#onData(flags, id, payload);
        return;
      case FRAME.headers:
        this.#onHeaders(new HeaderBlock(id, flags, payload));
        return;
      case FRAME.continuation:
        if (this.#block === undefined) throw ConnectionError.protocol('CONTINUATION without HEADERS');
        this.#frameBudget.spend();
        this.#block.add(flags, payload);
        this.#onHeaders(this.#block);
        return;
      case FRAME.windowUpdate:
        this.#onWindowUpdate(id, payload);
        break;
      case FRAME.reset:
        this.#onReset(id, payload);
        break;
      case FRAME.settings:
        this.#onSettings(flags, id, payload);
        break;
      case FRAME.ping:
        if (id !== 0) throw ConnectionError.protocol('PING on a stream');
        if (payload.length !== 8) throw ConnectionError.frameSize(`PING of ${payload.length} bytes`);
        if ((flags & FLAG.ack) === 0) this.output.acknowledgePing(payload);
        else this.#onPingAck(payload.readUInt32BE(0));
        break;
      case FRAME.priority:
        if (id === 0) throw ConnectionError.protocol('PRIORITY without a stream');
        if (payload.length !== 5) throw ConnectionError.frameSize(`PRIORITY of ${payload.length} bytes`);
        break;
      case FRAME.goAway:
        if (id !== 0) throw ConnectionError.protocol('GOAWAY on a stream');
        if (payload.length < 8) throw ConnectionError.frameSize(`GOAWAY of ${payload.length} bytes`);
        break;
      case FRAME.pushPromise:
        throw ConnectionError.protocol('PUSH_PROMISE from a client');
      default: // must be ignored (RFC 9113, section 4.1)
    }
    this.#frameBudget.spend();
  }

  #onData(flags: number, id: number, payload: Buffer): void {
    this.#checkNotIdle(id);
    const isEnd = (flags & FLAG.endStream) !== 0;
    const bytes = (flags & FLAG.padded) === 0 ? payload : withoutPadding(payload);
    if (bytes.length === 0 && !isEnd) this.#frameBudget.spend();
    this.#receiveWindow -= payload.length;
    if (this.#receiveWindow < 0)
      throw new ConnectionError(CODE.flowControl, 'DATA exceeds the window of the connection');
    if (this.#receiveWindow < CONNECTION_WINDOW / 2) {
      this.output.frames.windowUpdate(0, CONNECTION_WINDOW - this.#receiveWindow);
      this.#receiveWindow = CONNECTION_WINDOW;
    }
    const stream = this.#streams.get(id);
    if (stream === undefined || stream.isRequestComplete) {
      if (id <= this.#lastStreamId && !this.#endedEarly.has(id)) this.#streamError(id, CODE.streamClosed);
      return;
    }
    const code = stream.receive(bytes, payload.length, isEnd);
    if (code !== CODE.none) this.#streamError(id, code);
  }

  #onHeaders(block: HeaderBlock): void {
    this.#block = block.isComplete ? undefined : block;
    if (!block.isComplete) return;
    const { stream: id, isEnd } = block;
    // Even a block that is ignored must be decoded, because it may change the dynamic table.
    const bytes = block.join();
    const headers = this.#decoder.decode(bytes);
    // One byte can refer to 4 KiB in the dynamic table, many times over. Huffman coding saves less than half.
    const repeatedBytes = headers.bytes - 2 * bytes.length - TABLE_BYTES;
    if (repeatedBytes > 0) this.#frameBudget.spend(repeatedBytes / REPEATED_BYTES_PER_FRAME);
    if (id % 2 === 0) throw ConnectionError.protocol(`a client can't open stream ${id}`);
    if (id <= this.#lastStreamId) this.#onTrailers(id, headers, isEnd);
    else if (!this.#isDraining) this.#openStream(id, headers, isEnd);
  }

  #openStream(id: number, headers: RequestHeaders, isEnd: boolean): void {
    this.#lastStreamId = id;
    const { limits, serve } = this.#deps;
    if (!headers.isComplete) this.#streamError(id, CODE.enhanceYourCalm);
    else if (!headers.areValid) this.#streamError(id, CODE.protocol);
    else if (this.#streams.size + this.#cancelledInProgress >= limits.maxConcurrentStreams)
      this.#streamError(id, CODE.refusedStream);
    else {
      const stream = new Http2Stream(id, headers, this.#sendWindow, this);
      stream.hasBody = !isEnd;
      this.#streams.set(id, stream);
      serve(stream);
      stream.trackMemory(headers.bytes);
      if (isEnd && !stream.isClosed) {
        const code = stream.receive(NO_BYTES, 0, true);
        if (code !== CODE.none) this.#streamError(id, code);
      }
    }
  }

  #onTrailers(id: number, headers: RequestHeaders, isEnd: boolean): void {
    const stream = this.#streams.get(id);
    if (stream === undefined || stream.isRequestComplete) {
      if (this.#endedEarly.has(id)) return;
      throw new ConnectionError(CODE.streamClosed, `HEADERS on closed stream ${id}`);
    }
    const code = isEnd && headers.areValidTrailers ? stream.receive(NO_BYTES, 0, true) : CODE.protocol;
    if (code !== CODE.none) this.#streamError(id, code);
  }

  /** Resets a stream, which may already be closed, because of a stream error (RFC 9113, section 5.4.2). */
  #streamError(id: number, code: number): void {
    this.#frameBudget.spend();
    const stream = this.#streams.get(id);
    if (stream !== undefined) {
      stream.fail(code);
    } else {
      this.output.frames.reset(id, code);
      this.#rememberEndedEarly(id);
    }
  }

  #onReset(id: number, payload: Buffer): void {
    this.#checkNotIdle(id);
    if (payload.length !== 4) throw ConnectionError.frameSize(`RST_STREAM of ${payload.length} bytes`);
    this.#streams.get(id)?.abort();
  }

  #onWindowUpdate(id: number, payload: Buffer): void {
    if (payload.length !== 4) throw ConnectionError.frameSize(`WINDOW_UPDATE of ${payload.length} bytes`);
    const bytes = payload.readUInt32BE(0) & MAX_WINDOW;
    if (id === 0) {
      if (bytes === 0) throw ConnectionError.protocol('WINDOW_UPDATE with an increment of 0');
      if (!this.output.adjustSendWindow(bytes))
        throw new ConnectionError(CODE.flowControl, 'a window above 2^31-1');
      return;
    }
    this.#checkNotIdle(id);
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    if (bytes === 0) this.#streamError(id, CODE.protocol);
    else if (!stream.adjustSendWindow(bytes)) this.#streamError(id, CODE.flowControl);
    else this.output.sendQueued();
  }

  #onSettings(flags: number, id: number, payload: Buffer): void {
    if (id !== 0) throw ConnectionError.protocol('SETTINGS on a stream');
    const isAck = (flags & FLAG.ack) !== 0;
    if (payload.length % 6 !== 0 || (isAck && payload.length > 0))
      throw ConnectionError.frameSize(`SETTINGS of ${payload.length} bytes`);
    if (isAck) return;
    this.#hasSettings = true;
    for (let at = 0; at < payload.length; at += 6)
      this.#applySetting(payload.readUInt16BE(at), payload.readUInt32BE(at + 2));
    this.output.frames.frame(FRAME.settings, FLAG.ack, 0);
    this.output.sendQueued();
  }

  /**
   * Applies a setting. Most concern features that this server doesn't use: push, the dynamic table, and frames above
   * the minimum size.
   */
  #applySetting(name: number, value: number): void {
    if (name === SETTING.enablePush && value > 1)
      throw ConnectionError.protocol(`SETTINGS_ENABLE_PUSH is ${value}`);
    if (name === SETTING.maxFrameSize && (value < MAX_FRAME_BYTES || value >= 2 ** 24))
      throw ConnectionError.protocol(`SETTINGS_MAX_FRAME_SIZE is ${value}`);
    if (name !== SETTING.initialWindowSize) return;
    if (value > MAX_WINDOW)
      throw new ConnectionError(CODE.flowControl, `SETTINGS_INITIAL_WINDOW_SIZE is ${value}`);
    this.#frameBudget.spend(this.#streams.size / STREAMS_PER_FRAME);
    for (const stream of this.#streams.values())
      if (!stream.adjustSendWindow(value - this.#sendWindow))
        throw new ConnectionError(CODE.flowControl, 'a window above 2^31-1');
    this.#sendWindow = value;
  }

  /** A frame on a stream that has never been opened is a connection error (RFC 9113, section 5.1). */
  #checkNotIdle(id: number): void {
    if (id === 0 || id % 2 === 0 || (id > this.#lastStreamId && !this.#isDraining))
      throw ConnectionError.protocol(`a frame on idle stream ${id}`);
  }
}
