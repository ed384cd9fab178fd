import { ConfetdError } from './errors.js';

/** Before each gRPC message: one byte that tells whether it is compressed, and four with its length. */
export const MESSAGE_HEAD_BYTES = 5;

/** Writes what precedes an uncompressed message of this length; returns the offset after it. */
export function writeMessageHead(target: Buffer, length: number): number {
  target[0] = 0;
  return target.writeUInt32BE(length, 1);
}

/** A message as it is sent. */
export function framed(message: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(MESSAGE_HEAD_BYTES + message.length);
  bytes.set(message, writeMessageHead(bytes, message.length));
  return bytes;
}

/** Encodes text for `grpc-message`. Some clients decode only what must be encoded. */
export function percentEncoded(text: string): string {
  return Buffer.from(text)
    .toString('latin1')
    .replace(/[^ -$&-~]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`);
}

const NOTHING = Buffer.alloc(0);

/**
 * Finds the messages in the data of a call. A message that arrives in one piece isn't copied, and all remain valid: what is
 * decoded from them refers to their bytes.
 */
export class MessageReader {
  readonly #maxBytes: number;
  #bytes: Buffer = NOTHING;
  /** The part that hasn't been read. Earlier bytes may belong to messages that are in use, and never change. */
  #from = 0;
  #to = 0;
  /** Whether the bytes are part of what the connection has received. */
  #isShared = false;
  /** Whether the message that {@link next} returned last is compressed (1) or not (0). */
  format = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** What has arrived and isn't a complete message yet, or wasn't asked for. */
  get heldBytes(): number {
    return this.#to - this.#from;
  }

  add(chunk: Buffer): void {
    const held = this.heldBytes;
    if (held === 0) {
      this.#bytes = chunk;
      this.#from = 0;
      this.#to = chunk.length;
      this.#isShared = true;
      return;
    }
    // Grows with what has arrived, not with the length that the client has announced.
    if (this.#isShared || this.#to + chunk.length > this.#bytes.length) this.#move(2 * (held + chunk.length));
    this.#to += chunk.copy(this.#bytes, this.#to);
  }

  /** To be called when no more can be read for now: otherwise, a few bytes could keep a large packet in memory. */
  detach(): void {
    if (this.heldBytes === 0) this.#bytes = NOTHING;
    else if (this.#isShared) this.#move(this.heldBytes);
  }

  /** The next message, if it is complete. Throws if it is too long. */
  next(): Buffer | undefined {
    if (this.heldBytes < MESSAGE_HEAD_BYTES) return undefined;
    const from = this.#from + MESSAGE_HEAD_BYTES;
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

  /** Copies what hasn't been read to a buffer of this size. */
  #move(size: number): void {
    const bytes = Buffer.allocUnsafeSlow(size);
    this.#to = this.#bytes.copy(bytes, 0, this.#from, this.#to);
    this.#from = 0;
    this.#bytes = bytes;
    this.#isShared = false;
  }
}

/** With the text of Go's server, which etcd's clients know. */
export function tooLarge(bytes: number, maxBytes: number): ConfetdError {
  return new ConfetdError(
    'resource_exhausted',
    `grpc: received message larger than max (${bytes} vs. ${maxBytes})`,
  );
}
