import { ConfetdError } from '../lib/index.ts';

/** The prefix of a gRPC message: a compressed flag and a 32-bit length (Length-Prefixed-Message in PROTOCOL-HTTP2.md). */
export const MESSAGE_PREFIX_BYTES = 5;

/** Writes the prefix of an uncompressed message of this length; returns the offset after it. */
export function writeMessagePrefix(target: Buffer, length: number): number {
  target[0] = 0;
  return target.writeUInt32BE(length, 1);
}

/** Returns a message with its prefix. */
export function framed(message: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(MESSAGE_PREFIX_BYTES + message.length);
  bytes.set(message, writeMessagePrefix(bytes, message.length));
  return bytes;
}

/** Returns the parts of a message after a part with its prefix. Copies none of them. */
export function framedParts(parts: readonly Buffer[]): Buffer[] {
  let length = 0;
  for (const part of parts) length += part.length;
  const prefix = Buffer.allocUnsafe(MESSAGE_PREFIX_BYTES);
  writeMessagePrefix(prefix, length);
  return [prefix, ...parts];
}

/** Encodes text for `grpc-message`. Some clients decode only what must be encoded. */
export function percentEncoded(text: string): string {
  return Buffer.from(text)
    .toString('latin1')
    .replace(/[^ -$&-~]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`);
}

const EMPTY = Buffer.alloc(0);

/**
 * Splits the data of a call into messages. A message that arrives in one chunk isn't copied. No returned buffer is reused,
 * because decoded messages refer to its bytes.
 */
export class MessageReader {
  readonly #maxBytes: number;
  #bytes: Buffer = EMPTY;
  /** The part that hasn't been read. Earlier bytes may belong to messages that are in use, and never change. */
  #from = 0;
  #to = 0;
  /** Whether the buffer belongs to the connection, and so must not be written to. */
  #isShared = false;
  /** Whether the message that {@link next} returned last is compressed (1) or not (0). */
  format = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** The number of bytes that have arrived and haven't been returned as a message. */
  get bufferedBytes(): number {
    return this.#to - this.#from;
  }

  add(chunk: Buffer): void {
    const buffered = this.bufferedBytes;
    if (buffered === 0) {
      this.#bytes = chunk;
      this.#from = 0;
      this.#to = chunk.length;
      this.#isShared = true;
      return;
    }
    // Grows with the received bytes, not with the length that the client has announced.
    if (this.#isShared || this.#to + chunk.length > this.#bytes.length)
      this.#move(2 * (buffered + chunk.length));
    this.#to += chunk.copy(this.#bytes, this.#to);
  }

  /** Copies the unread bytes, which could otherwise keep a large chunk in memory. Call it when reading pauses. */
  detach(): void {
    if (this.bufferedBytes === 0) this.#bytes = EMPTY;
    else if (this.#isShared) this.#move(this.bufferedBytes);
  }

  /** The next message, if it is complete. Throws `resource_exhausted` if it is too long. */
  next(): Buffer | undefined {
    if (this.bufferedBytes < MESSAGE_PREFIX_BYTES) return undefined;
    const from = this.#from + MESSAGE_PREFIX_BYTES;
    const bytes = this.#bytes.readUInt32BE(from - 4);
    if (bytes > this.#maxBytes) throw tooLarge(bytes, this.#maxBytes);
    if (from + bytes > this.#to) return undefined;
    this.format = this.#bytes[this.#from] as number;
    this.#from = from + bytes;
    return this.#bytes.subarray(from, this.#from);
  }

  /** Yields the messages that the chunk completes, for protocols in which none is compressed. */
  *read(chunk: Buffer): Generator<Buffer, void> {
    this.add(chunk);
    for (let message = this.next(); message !== undefined; message = this.next()) {
      if (this.format !== 0) throw new ConfetdError('invalid_argument', 'the message is compressed');
      yield message;
    }
  }

  /** Copies the unread bytes to a buffer of this size. */
  #move(size: number): void {
    const bytes = Buffer.allocUnsafeSlow(size);
    this.#to = this.#bytes.copy(bytes, 0, this.#from, this.#to);
    this.#from = 0;
    this.#bytes = bytes;
    this.#isShared = false;
  }
}

/** The error for an oversized message, with the text of grpc-go, which etcd's clients recognize. */
export function tooLarge(bytes: number, maxBytes: number): ConfetdError {
  return new ConfetdError(
    'resource_exhausted',
    `grpc: received message larger than max (${bytes} vs. ${maxBytes})`,
  );
}
