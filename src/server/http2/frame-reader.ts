import { ConnectionError } from './errors.js';
import { HEAD_BYTES } from './frames.js';

/** Receives a frame. `payload` is a part of the chunk that was read, or a copy. */
export type TakeFrame = (type: number, flags: number, stream: number, payload: Buffer) => void;

/** Finds the frames in the bytes of a connection. Only a frame that spans two chunks is copied. */
export class FrameReader {
  readonly #maxBytes: number;
  readonly #take: TakeFrame;
  /** A frame whose end is missing: as many bytes as it will have, or as a header has until its length is known. */
  #partial: Buffer | undefined;
  #partialBytes = 0;

  /** `maxBytes`: the longest payload that is accepted. */
  constructor(maxBytes: number, take: TakeFrame) {
    this.#maxBytes = maxBytes;
    this.#take = take;
  }

  read(chunk: Buffer): void {
    let at = this.#partial === undefined ? 0 : this.#complete(this.#partial, chunk, 0);
    while (chunk.length - at >= HEAD_BYTES) {
      const end = at + HEAD_BYTES + this.#payloadBytes(chunk, at);
      if (end > chunk.length) break;
      this.#pass(chunk, at, end);
      at = end;
    }
    if (at < chunk.length) this.#complete(Buffer.allocUnsafe(HEAD_BYTES), chunk, at);
  }

  /** Copies what is missing of a frame from the chunk; returns the offset after it. */
  #complete(frame: Buffer, chunk: Buffer, from: number): number {
    const copied = chunk.copy(frame, this.#partialBytes, from);
    const at = from + copied;
    this.#partial = frame;
    this.#partialBytes += copied;
    if (this.#partialBytes < frame.length) return at;
    if (frame.length === HEAD_BYTES) {
      const bytes = this.#payloadBytes(frame, 0);
      if (bytes > 0) {
        const whole = Buffer.allocUnsafe(HEAD_BYTES + bytes);
        frame.copy(whole);
        return this.#complete(whole, chunk, at);
      }
    }
    this.#partial = undefined;
    this.#partialBytes = 0;
    this.#pass(frame, 0, frame.length);
    return at;
  }

  #payloadBytes(bytes: Buffer, at: number): number {
    const length = bytes.readUIntBE(at, 3);
    if (length > this.#maxBytes) throw ConnectionError.frameSize(`a frame of ${length} bytes`);
    return length;
  }

  #pass(bytes: Buffer, at: number, end: number): void {
    const stream = bytes.readUInt32BE(at + 5) & 0x7fff_ffff;
    this.#take(
      bytes[at + 3] as number,
      bytes[at + 4] as number,
      stream,
      bytes.subarray(at + HEAD_BYTES, end),
    );
  }
}
