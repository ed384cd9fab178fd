import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { framed } from '../src/proto/grpc-framing.js';
import {
  DEFAULT_WINDOW,
  FLAG,
  FRAME,
  FrameReader,
  FrameWriter,
  MAX_FRAME_BYTES,
  MAX_WINDOW,
  PREFACE,
  SETTING,
} from '../src/server/http2/frames.js';
import { HeaderDecoder, TABLE_BYTES } from '../src/server/http2/hpack/decoder.js';
import { HeaderEncoder } from '../src/server/http2/hpack/encoder.js';

/** Receives the events of a call. A message's bytes are valid only until `message` returns. */
export interface CallEvents {
  message(message: Buffer): void;
  /** Called once at the end, with undefined if the status was 0. */
  end(error: Error | undefined): void;
}

export interface ConnectionOptions {
  /** How long the server may take to respond. */
  readonly timeoutMs?: number;
  /** The authentication token to send with each call. */
  readonly token?: string;
}

interface Stream {
  readonly events: CallEvents;
  sendWindow: number;
  /** The part of a message that has arrived so far. */
  partial: Buffer | undefined;
}

const RECEIVE_BYTES = 256 * 1024;
const PADDED_OR_PRIORITY = FLAG.padded | FLAG.priority;

/**
 * gRPC over one HTTP/2 connection with prior knowledge. It supports only what a load generator needs: no priorities,
 * padding or continuation frames, which are rejected. node:http2 uses five times as much CPU time per call, and on two
 * cores shared with the server under test the benchmark would mostly measure that.
 */
export class Connection {
  readonly #socket: Socket;
  readonly #authority: string;
  readonly #token: string | undefined;
  readonly #encoder = new HeaderEncoder(TABLE_BYTES);
  /**
   * The encoded header block of the last method. HPACK needs one byte per field as long as its dynamic table is
   * unchanged.
   */
  readonly #blocks = new Map<string, Buffer>();
  readonly #decoder = new HeaderDecoder(
    { tableBytes: TABLE_BYTES, listBytes: MAX_FRAME_BYTES },
    (fields) => ({
      status: headerValue(fields, 'grpc-status'),
      message: headerValue(fields, 'grpc-message'),
    }),
  );
  readonly #reader = new FrameReader(MAX_FRAME_BYTES, (type, flags, id, payload) =>
    this.#frame(type, flags, id, payload),
  );
  readonly #frames = new FrameWriter();
  readonly #streams = new Map<number, Stream>();
  #nextStream = 1;
  #sendWindow = DEFAULT_WINDOW;
  #initialSendWindow = DEFAULT_WINDOW;
  /** DATA frames that wait for the connection's window, in order. Limited by the number of calls in progress. */
  #pendingData: { stream: number; part: Buffer; flags: number }[] = [];
  #pendingHead = 0;
  #received = 0;
  #ready: () => void = () => {};
  #failure: Error | undefined;

  private constructor(socket: Socket, authority: string, token: string | undefined) {
    this.#socket = socket;
    this.#authority = authority;
    this.#token = token;
  }

  /** Fails if nothing that speaks HTTP/2 responds within `timeoutMs`. */
  static async open(
    host: string,
    port: number,
    { timeoutMs = 10_000, token }: ConnectionOptions = {},
  ): Promise<Connection> {
    let connection: Connection | undefined;
    const socket = connect({
      host,
      port,
      noDelay: true,
      onread: {
        buffer: Buffer.allocUnsafeSlow(RECEIVE_BYTES),
        callback: (length: number, buffer: Uint8Array) => {
          connection?.receive(buffer as Buffer, length);
          return true;
        },
      },
    });
    connection = new Connection(socket, `${host}:${port}`, token);
    await connection.#start(timeoutMs);
    return connection;
  }

  async #start(timeoutMs: number): Promise<void> {
    const socket = this.#socket;
    const timer = setTimeout(() => socket.destroy(new Error(`no HTTP/2 within ${timeoutMs} ms`)), timeoutMs);
    try {
      await once(socket, 'connect');
      socket.on('error', (error) => this.#fail(error));
      socket.on('close', () => this.#fail(new Error('the connection was closed')));
      await new Promise<void>((resolve, reject) => {
        this.#ready = resolve;
        socket.once('error', reject);
        socket.once('close', () => reject(new Error('closed before it served')));
        this.#outgoing.raw(PREFACE);
        this.#outgoing.settings([
          [SETTING.enablePush, 0],
          [SETTING.initialWindowSize, MAX_WINDOW],
        ]);
        this.#outgoing.windowUpdate(0, MAX_WINDOW - DEFAULT_WINDOW);
      });
    } finally {
      clearTimeout(timer);
    }
  }

  /** Starts a unary call. */
  call(path: string, message: Uint8Array, events: CallEvents): void {
    if (this.#failure !== undefined) throw this.#failure;
    const id = this.#nextStream;
    this.#nextStream += 2;
    this.#streams.set(id, { events, sendWindow: this.#initialSendWindow, partial: undefined });
    this.#outgoing.headers(id, this.#headers(path), false);
    this.#data(id, message);
  }

  close(): void {
    this.#socket.destroy();
  }

  #data(id: number, message: Uint8Array): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) throw new Error('the call has ended');
    const body = framed(message);
    const { length } = body;
    // Requests of a load fit into the window, so waiting for a stream's window isn't implemented.
    if (length > stream.sendWindow) throw new Error(`a request of ${length} bytes: larger than the window`);
    stream.sendWindow -= length;
    for (let at = 0; at < length; at += MAX_FRAME_BYTES) {
      const part = body.subarray(at, at + MAX_FRAME_BYTES);
      this.#pendingData.push({
        stream: id,
        part,
        flags: at + part.length === length ? FLAG.endStream : 0,
      });
    }
    this.#flushData();
  }

  #flushData(): void {
    for (;;) {
      const next = this.#pendingData[this.#pendingHead];
      if (next === undefined) {
        this.#pendingData = [];
        this.#pendingHead = 0;
        return;
      }
      if (next.part.length > this.#sendWindow) return;
      this.#sendWindow -= next.part.length;
      this.#pendingHead++;
      this.#outgoing.frame(FRAME.data, next.flags, next.stream, next.part);
    }
  }

  #headers(path: string): Buffer {
    const known = this.#blocks.get(path);
    if (known !== undefined) return known;
    const fields = [
      ...[':method', 'POST', ':scheme', 'http', ':path', path, ':authority', this.#authority],
      ...['content-type', 'application/grpc', 'user-agent', 'confetd-bench', 'te', 'trailers'],
      ...(this.#token === undefined ? [] : ['token', this.#token]),
    ];
    const first = this.#encoder.encode(fields);
    this.#blocks.clear();
    this.#blocks.set(path, this.#encoder.encode(fields));
    return first;
  }

  /** All frames that are written in one tick go out in one system call. */
  get #outgoing(): FrameWriter {
    if (this.#frames.length === 0)
      process.nextTick(() => {
        if (!this.#socket.destroyed) this.#socket.write(this.#frames.take());
      });
    return this.#frames;
  }

  receive(buffer: Buffer, length: number): void {
    try {
      this.#reader.read(buffer.subarray(0, length));
    } catch (error) {
      this.#socket.destroy(error as Error);
    }
  }

  #frame(type: number, flags: number, id: number, payload: Buffer): void {
    switch (type) {
      case FRAME.data:
        if ((flags & FLAG.padded) !== 0) throw new Error('padding is not supported');
        this.#onData(id, payload);
        if ((flags & FLAG.endStream) !== 0) this.#end(id, new Error('a response without a status'));
        return;
      case FRAME.headers:
        if ((flags & FLAG.endHeaders) === 0 || (flags & PADDED_OR_PRIORITY) !== 0) {
          throw new Error('continuations, padding and priorities are not supported');
        }
        this.#onHeaders(id, flags, payload);
        return;
      case FRAME.reset:
        this.#end(id, new Error(`the server reset the call: HTTP/2 error ${payload.readUInt32BE(0)}`));
        return;
      case FRAME.settings:
        if ((flags & FLAG.ack) === 0) this.#onSettings(payload);
        return;
      case FRAME.ping:
        if ((flags & FLAG.ack) === 0) this.#outgoing.frame(FRAME.ping, FLAG.ack, 0, payload);
        return;
      case FRAME.goAway:
        throw new Error(`the server closed the connection: HTTP/2 error ${payload.readUInt32BE(4)}`);
      case FRAME.windowUpdate:
        this.#onWindow(id, payload.readUInt32BE(0) & MAX_WINDOW);
        return;
      default: // unknown frames must be ignored (RFC 9113, section 4.1)
    }
  }

  #onSettings(payload: Buffer): void {
    for (let at = 0; at + 6 <= payload.length; at += 6) {
      const name = payload.readUInt16BE(at);
      const value = payload.readUInt32BE(at + 2);
      if (name === SETTING.headerTableSize && value < 4096)
        throw new Error('a header table smaller than the default is not supported');
      if (name === SETTING.initialWindowSize) {
        for (const stream of this.#streams.values()) stream.sendWindow += value - this.#initialSendWindow;
        this.#initialSendWindow = value;
      }
    }
    this.#outgoing.frame(FRAME.settings, FLAG.ack, 0);
    this.#ready();
  }

  #onWindow(id: number, increment: number): void {
    if (id === 0) {
      this.#sendWindow += increment;
      this.#flushData();
      return;
    }
    const stream = this.#streams.get(id);
    if (stream !== undefined) stream.sendWindow += increment;
  }

  #onData(id: number, payload: Buffer): void {
    this.#received += payload.length;
    if (this.#received > MAX_WINDOW / 2) {
      this.#outgoing.windowUpdate(0, this.#received);
      this.#received = 0;
    }
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    const bytes = stream.partial === undefined ? payload : Buffer.concat([stream.partial, payload]);
    let at = 0;
    while (bytes.length - at >= 5) {
      const end = at + 5 + bytes.readUInt32BE(at + 1);
      if (bytes.length < end) break;
      stream.events.message(bytes.subarray(at + 5, end));
      at = end;
    }
    stream.partial = at === bytes.length ? undefined : Buffer.from(bytes.subarray(at));
  }

  #onHeaders(id: number, flags: number, block: Buffer): void {
    const { status, message } = this.#decoder.decode(block);
    if ((flags & FLAG.endStream) === 0) return;
    this.#end(id, status === '0' ? undefined : new Error(`gRPC status ${status}: ${message}`));
  }

  #end(id: number, error: Error | undefined): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    this.#streams.delete(id);
    stream.events.end(error);
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    for (const id of this.#streams.keys()) this.#end(id, error);
  }
}

function headerValue(fields: readonly string[], name: string): string | undefined {
  const at = fields.indexOf(name);
  return at === -1 ? undefined : fields[at + 1];
}
