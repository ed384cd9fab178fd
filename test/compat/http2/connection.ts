import type { IncomingHttpHeaders } from 'node:http2';
import net from 'node:net';
import {
  ACK,
  CONTINUATION,
  DATA,
  type Frame,
  frame,
  frames,
  GOAWAY,
  HEADERS,
  PING,
  PREFACE,
  RST_STREAM,
  SETTINGS,
  settings,
} from '../../unit/server/http2-wire.ts';
import { HeaderDecoder } from './header-decoder.ts';

export const END_STREAM = 1;
export const END_HEADERS = 4;
export const PADDED = 8;

const HEADER_TABLE_SIZE = 1;
export const ENABLE_PUSH = 2;
export const INITIAL_WINDOW_SIZE = 4;
export const MAX_FRAME_SIZE = 5;

/** Names of the error codes (RFC 9113, section 7). */
const ERRORS = [
  'NO_ERROR',
  'PROTOCOL_ERROR',
  'INTERNAL_ERROR',
  'FLOW_CONTROL_ERROR',
  'SETTINGS_TIMEOUT',
  'STREAM_CLOSED',
  'FRAME_SIZE_ERROR',
  'REFUSED_STREAM',
  'CANCEL',
  'COMPRESSION_ERROR',
  'CONNECT_ERROR',
  'ENHANCE_YOUR_CALM',
  'INADEQUATE_SECURITY',
  'HTTP_1_1_REQUIRED',
] as const;

/** `trailers` are the headers if the response has only these. */
export interface Response {
  readonly headers: IncomingHttpHeaders;
  readonly trailers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** A TCP connection to an HTTP/2 server, on which a test sends whatever bytes it likes. */
export class Connection {
  /** Every frame that the server has sent. */
  readonly received: Frame[] = [];
  closed = false;
  readonly socket: net.Socket;
  readonly #decoder: HeaderDecoder;
  /** Number of frames in `received` whose headers are in `#blocks`. */
  #decoded = 0;
  #decoding: Promise<void> = Promise.resolve();
  /** The header blocks that the server has sent on each stream. */
  readonly #blocks = new Map<number, IncomingHttpHeaders[]>();
  #partialFrame: Buffer = Buffer.alloc(0);
  #wake = () => {};

  constructor(port: number, headerTableSize?: number) {
    this.#decoder = new HeaderDecoder(headerTableSize);
    this.socket = net.connect(port, '127.0.0.1');
    this.socket.setNoDelay(true);
    this.socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    this.socket.on('error', () => {});
    this.socket.on('close', () => {
      this.closed = true;
      this.#wake();
    });
  }

  /** Connects, and exchanges the preface and SETTINGS. */
  static async open(port: number, ...pairs: readonly (readonly [number, number])[]): Promise<Connection> {
    const connection = new Connection(port, pairs.find(([name]) => name === HEADER_TABLE_SIZE)?.[1]);
    connection.send(PREFACE, settings([ENABLE_PUSH, 0], ...pairs));
    await connection.until(() => connection.received.filter(({ type }) => type === SETTINGS).length === 2);
    connection.send(ACK);
    return connection;
  }

  send(...bytes: readonly Buffer[]): void {
    if (!this.closed) this.socket.write(Buffer.concat(bytes));
  }

  /** Resolves when `done` returns true or the connection is closed; false if neither happens within `ms`. */
  async until(done: () => boolean, ms = 30_000): Promise<boolean> {
    let timedOut = false;
    const deadline = setTimeout(() => {
      timedOut = true;
      this.#wake();
    }, ms);
    while (!this.closed && !done() && !timedOut)
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    clearTimeout(deadline);
    return this.closed || done();
  }

  /** Returns the response on a stream so far, or undefined before its first headers. */
  async response(stream: number): Promise<Response | undefined> {
    this.#decoding = this.#decoding.then(() => this.#decode());
    await this.#decoding;
    const [headers, trailers = headers] = this.#blocks.get(stream) ?? [];
    if (headers === undefined || trailers === undefined) return undefined;
    const data = this.received.filter((sent) => sent.type === DATA && sent.stream === stream);
    return { headers, trailers, body: Buffer.concat(data.map(({ payload }) => payload)) };
  }

  /** Returns the value that the server has announced for a setting, or else `initial`. */
  setting(name: number, initial: number): number {
    let value = initial;
    for (const { payload } of this.received.filter(({ type }) => type === SETTINGS))
      for (let at = 0; at < payload.length; at += 6)
        if (payload.readUInt16BE(at) === name) value = payload.readUInt32BE(at + 2);
    return value;
  }

  /** The error code of the first GOAWAY that reports an error. */
  get error(): string | undefined {
    const codes = this.received
      .filter(({ type }) => type === GOAWAY)
      .map(({ payload }) => payload.readUInt32BE(4));
    const code = codes.find((known) => known !== 0);
    return code === undefined ? undefined : errorName(code);
  }

  /** The error code with which the server has reset a stream. */
  reset(stream: number): string | undefined {
    const found = this.received.find((sent) => sent.type === RST_STREAM && sent.stream === stream);
    return found && errorName(found.payload.readUInt32BE(0));
  }

  /** Whether the server has sent all it will send on a stream. */
  ended(stream: number): boolean {
    return this.received.some(
      (sent) =>
        sent.stream === stream &&
        (sent.type === RST_STREAM ||
          ((sent.type === HEADERS || sent.type === DATA) && (sent.flags & 1) === 1)),
    );
  }

  /** Discards the received frames, to bound the memory of connections with many responses. */
  clearReceived(): void {
    this.received.length = 0;
    this.#decoded = 0;
    this.#blocks.clear();
  }

  close(): void {
    this.#decoder.close();
    this.socket.destroy();
  }

  bytesOn(stream: number): number {
    const sizes = this.received
      .filter((sent) => sent.type === DATA && sent.stream === stream)
      .map(({ payload }) => payload.length);
    return sizes.reduce((sum, size) => sum + size, 0);
  }

  async #decode(): Promise<void> {
    while (this.#decoded < this.received.length) {
      const first = this.received[this.#decoded++];
      if (first?.type !== HEADERS) continue;
      const block = [first.payload];
      let last = first;
      while ((last.flags & END_HEADERS) === 0) {
        const next = this.received[this.#decoded++];
        if (next?.type !== CONTINUATION) throw new Error('the server has interrupted a header block');
        block.push(next.payload);
        last = next;
      }
      const known = this.#blocks.get(first.stream) ?? [];
      const kind = known.length === 0 ? 'response' : 'trailers';
      known.push(await this.#decoder.decode(Buffer.concat(block), kind));
      this.#blocks.set(first.stream, known);
    }
  }

  #onData(chunk: Buffer): void {
    const bytes = this.#partialFrame.length === 0 ? chunk : Buffer.concat([this.#partialFrame, chunk]);
    let end = 0;
    while (end + 9 <= bytes.length && end + 9 + bytes.readUIntBE(end, 3) <= bytes.length)
      end += 9 + bytes.readUIntBE(end, 3);
    for (const received of frames(bytes.subarray(0, end))) {
      this.received.push(received);
      if (received.type === PING && received.flags === 0 && this.socket.writable)
        this.send(frame(PING, 1, 0, received.payload));
    }
    this.#partialFrame = bytes.subarray(end);
    this.#wake();
  }
}

function errorName(code: number): string {
  return ERRORS[code] ?? String(code);
}
