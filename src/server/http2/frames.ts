import { ConnectionError } from './errors.js';
/** The types, flags and settings of HTTP/2's frames (RFC 9113, sections 6 and 6.5.2). */
export const FRAME = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

export const FLAG = { endStream: 0x1, ack: 0x1, endHeaders: 0x4, padded: 0x8, priority: 0x20 } as const;

export const SETTING = {
  headerTableSize: 1,
  enablePush: 2,
  maxConcurrentStreams: 3,
  initialWindowSize: 4,
  maxFrameSize: 5,
  maxHeaderListSize: 6,
} as const;

/** The client connection preface (RFC 9113, section 3.4). */
export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');

/** Length of the header of each frame. */
export const HEAD_BYTES = 9;
/** Length of a frame's payload, unless the receiver has allowed more. */
export const MAX_FRAME_BYTES = 16_384;
/** The initial and the maximum size of a flow-control window, in bytes. */
export const DEFAULT_WINDOW = 65_535;
export const MAX_WINDOW = 2 ** 31 - 1;

const INITIAL_BUFFER_BYTES = 512;
const NO_BYTES: Buffer = Buffer.alloc(0);

/** Collects frames, so that one write sends all of them. */
export class FrameWriter {
  #bytes: Buffer = NO_BYTES;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** Returns the collected frames, and empties the writer. */
  take(): Buffer {
    const frames = this.#bytes.subarray(0, this.#length);
    this.#bytes = NO_BYTES;
    this.#length = 0;
    return frames;
  }

  raw(bytes: Uint8Array): void {
    const at = this.#reserve(bytes.length);
    this.#bytes.set(bytes, at);
  }

  /** Writes a frame whose payload is a part of `bytes`. */
  frame(type: number, flags: number, stream: number, bytes = NO_BYTES, from = 0, to = bytes.length): void {
    const at = this.#writeHeader(type, flags, stream, to - from);
    this.#bytes.set(to - from === bytes.length ? bytes : bytes.subarray(from, to), at);
  }

  /** Writes the header of a DATA frame, which a payload of this length must follow. */
  dataHeader(stream: number, length: number): void {
    this.#writeHeader(FRAME.data, 0, stream, length, 0);
  }

  /** Writes a header block of any length. */
  headers(stream: number, block: Buffer, isEnd: boolean): void {
    const flags = isEnd ? FLAG.endStream : 0;
    if (block.length <= MAX_FRAME_BYTES) {
      this.frame(FRAME.headers, flags | FLAG.endHeaders, stream, block);
      return;
    }
    this.frame(FRAME.headers, flags, stream, block, 0, MAX_FRAME_BYTES);
    for (let from = MAX_FRAME_BYTES; from < block.length; from += MAX_FRAME_BYTES) {
      const to = Math.min(from + MAX_FRAME_BYTES, block.length);
      this.frame(FRAME.continuation, to === block.length ? FLAG.endHeaders : 0, stream, block, from, to);
    }
  }

  settings(pairs: readonly (readonly [number, number])[]): void {
    let at = this.#writeHeader(FRAME.settings, 0, 0, pairs.length * 6);
    for (const [name, value] of pairs) {
      at = this.#bytes.writeUInt16BE(name, at);
      at = this.#bytes.writeUInt32BE(value, at);
    }
  }

  windowUpdate(stream: number, increment: number): void {
    this.#uint32Frame(FRAME.windowUpdate, stream, increment);
  }

  reset(stream: number, code: number): void {
    this.#uint32Frame(FRAME.reset, stream, code);
  }

  /** `reason` is for people who debug the connection. */
  goAway(lastStream: number, code: number, reason: string): void {
    const text = Buffer.from(reason);
    const at = this.#writeHeader(FRAME.goAway, 0, 0, 8 + text.length);
    this.#bytes.writeUInt32BE(lastStream, at);
    this.#bytes.writeUInt32BE(code, at + 4);
    text.copy(this.#bytes, at + 8);
  }

  #uint32Frame(type: number, stream: number, value: number): void {
    const at = this.#writeHeader(type, 0, stream, 4);
    this.#bytes.writeUInt32BE(value, at);
  }

  /** Writes a frame's header and reserves space after it; returns the offset of that space. */
  #writeHeader(type: number, flags: number, stream: number, length: number, reserved = length): number {
    const at = this.#reserve(HEAD_BYTES + reserved);
    const bytes = this.#bytes;
    bytes[at] = length >>> 16;
    bytes[at + 1] = length >>> 8;
    bytes[at + 2] = length;
    bytes[at + 3] = type;
    bytes[at + 4] = flags;
    bytes.writeUInt32BE(stream, at + 5);
    return at + HEAD_BYTES;
  }

  /** Grows the buffer by `count` bytes, and returns the offset of the first one. */
  #reserve(count: number): number {
    const at = this.#length;
    this.#length += count;
    if (this.#length > this.#bytes.length) {
      const grown = Buffer.allocUnsafe(Math.max(this.#length, 2 * this.#bytes.length, INITIAL_BUFFER_BYTES));
      this.#bytes.copy(grown, 0, 0, at);
      this.#bytes = grown;
    }
    return at;
  }
}

/** Receives a frame. `payload` is a part of the chunk that was read, or a copy. */
export type FrameListener = (type: number, flags: number, stream: number, payload: Buffer) => void;

/** Splits the bytes of a connection into frames. Only a frame that spans several chunks is copied. */
export class FrameReader {
  readonly #maxBytes: number;
  readonly #onFrame: FrameListener;
  /** The buffer for an incomplete frame. It has the size of a frame header until the frame's length is known. */
  #partial: Buffer | undefined;
  #partialBytes = 0;

  /** `maxBytes`: the longest payload that is accepted. */
  constructor(maxBytes: number, onFrame: FrameListener) {
    this.#maxBytes = maxBytes;
    this.#onFrame = onFrame;
  }

  read(chunk: Buffer): void {
    let at = this.#partial === undefined ? 0 : this.#complete(this.#partial, chunk, 0);
    while (chunk.length - at >= HEAD_BYTES) {
      const end = at + HEAD_BYTES + this.#payloadBytes(chunk, at);
      if (end > chunk.length) break;
      this.#emit(chunk, at, end);
      at = end;
    }
    if (at < chunk.length) this.#complete(Buffer.allocUnsafe(HEAD_BYTES), chunk, at);
  }

  /** Copies the missing part of a frame from the chunk, and returns the offset after it. */
  #complete(frame: Buffer, chunk: Buffer, from: number): number {
    const copied = chunk.copy(frame, this.#partialBytes, from);
    const at = from + copied;
    this.#partial = frame;
    this.#partialBytes += copied;
    if (this.#partialBytes < frame.length) return at;
    if (frame.length === HEAD_BYTES) {
      const bytes = this.#payloadBytes(frame, 0);
      if (bytes > 0) {
        const full = Buffer.allocUnsafe(HEAD_BYTES + bytes);
        frame.copy(full);
        return this.#complete(full, chunk, at);
      }
    }
    this.#partial = undefined;
    this.#partialBytes = 0;
    this.#emit(frame, 0, frame.length);
    return at;
  }

  #payloadBytes(bytes: Buffer, at: number): number {
    const length = bytes.readUIntBE(at, 3);
    if (length > this.#maxBytes) throw ConnectionError.frameSize(`a frame of ${length} bytes`);
    return length;
  }

  #emit(bytes: Buffer, at: number, end: number): void {
    const stream = bytes.readUInt32BE(at + 5) & 0x7fff_ffff;
    this.#onFrame(
      bytes[at + 3] as number,
      bytes[at + 4] as number,
      stream,
      bytes.subarray(at + HEAD_BYTES, end),
    );
  }
}
