// The reader and the writer of @bufbuild/protobuf, adapted for the generated code: they use Buffers, and the reader
// rejects damaged messages that the package accepts. See docs/decisions/0035-performance.md.

import { BinaryReader as BaseReader, BinaryWriter as BaseWriter, WireType } from '@bufbuild/protobuf/wire';

export { WireType };

/** The default value of fields of type bytes. */
export const EMPTY = Buffer.alloc(0);

const MAX_UINT32 = 0xffff_ffff;

/** The package's `uint32`, which reads the lower 32 bits of any varint. It is a property, so `super` doesn't have it. */
const readLowBits = new BaseReader(EMPTY).uint32;

function viewOf<Memory extends ArrayBufferLike>(bytes: Uint8Array<Memory>): Buffer<Memory> {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length) as Buffer<Memory>;
}

function clamp(number: number): number {
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(number, Number.MAX_SAFE_INTEGER));
}

/** Reads encoded messages. Throws if the bytes aren't valid. */
export class BinaryReader extends BaseReader {
  readonly #bytes: Buffer;
  readonly #isZeroCopy: boolean;

  /** With `isZeroCopy`, fields of type bytes are views of `bytes`, which then must not change; otherwise they are copies. */
  constructor(bytes: Uint8Array, isZeroCopy = false) {
    super(bytes);
    this.#bytes = Buffer.isBuffer(bytes) ? bytes : viewOf(bytes);
    this.#isZeroCopy = isZeroCopy;
  }

  /** Reads a tag, a length or a number. Throws above 32 bits: truncating would turn damaged bytes into a valid message. */
  override uint32 = (): number => {
    const number = this.uint64Number();
    if (number > MAX_UINT32) throw new RangeError('a tag or length has more than 32 bits');
    return number;
  };

  /** A negative number has 64 bits. */
  override int32(): number {
    return readLowBits.call(this) | 0;
  }

  override int64(): bigint {
    return BigInt(super.int64());
  }

  /** Clamps to the nearest safe integer, so that the request's own validation rejects the number with a useful error. */
  int64Number(): number {
    return this.#shortNumber() ?? clamp(Number(this.int64()));
  }

  uint64Number(): number {
    return this.#shortNumber() ?? clamp(Number(this.uint64()));
  }

  /** Reads a varint without a bigint if it has at most four bytes. Otherwise, reads nothing. */
  #shortNumber(): number | undefined {
    const start = this.pos;
    const number = readLowBits.call(this);
    if (this.pos - start <= 4) return number;
    this.pos = start;
    return undefined;
  }

  override bytes(): Buffer {
    const view = this.#bytes.subarray(this.#skipValue(), this.pos);
    return this.#isZeroCopy ? view : Buffer.from(view);
  }

  override string(): string {
    return this.#bytes.toString('utf8', this.#skipValue(), this.pos);
  }

  /** Must be called after the last field of a message: a field may not be longer than its message. */
  endAt(end: number): void {
    if (this.pos !== end) throw new RangeError('premature EOF');
  }

  /** Skips a field after its tag, and returns no bytes. Rejects field 0, and a varint of more than ten bytes. */
  override skip(type: WireType, field: number, maxDepth?: number): Buffer {
    if (field === 0) throw new Error(`illegal tag 0 (wire type ${type})`);
    if (type === WireType.Varint) this.int32();
    else if (type === WireType.LengthDelimited) this.#skipValue();
    else super.skip(type, field, maxDepth);
    return EMPTY;
  }

  /** Skips a length and that many bytes, and returns the position of the first one. */
  #skipValue(): number {
    const length = this.uint32();
    if (length > this.len - this.pos) throw new RangeError('premature EOF');
    this.pos += length;
    return this.pos - length;
  }
}

export function wrongWireType(tag: number): Error {
  return new Error(`wrong wireType = ${tag & 7} for field ${tag >>> 3}`);
}

/** V8 keeps an array of up to this size in its heap, where a copy is cheaper than a view. */
const MAX_HEAP_BYTES = 64;
/** A writer isn't reused after a longer message, because it keeps its memory. */
const MAX_REUSED_BYTES = 2 * 1024 * 1024;

/** Has at most one. */
const idleWriters: BinaryWriter[] = [];

/** Returns an empty writer. It is usually a reused one: a new one allocates memory several times, which is slow. */
export function takeWriter(): BinaryWriter {
  return idleWriters.pop() ?? new BinaryWriter();
}

/** Writes encoded messages. */
export class BinaryWriter extends BaseWriter {
  /** Returns the message. The writer must not be used afterwards. */
  override finish(): Buffer<ArrayBuffer> {
    const bytes = super.finish();
    if (bytes.length <= MAX_REUSED_BYTES) idleWriters[0] = this;
    return bytes.length <= MAX_HEAP_BYTES ? Buffer.from(bytes) : viewOf(bytes);
  }

  /** Drops the fraction of a number, such as a time, and keeps the lower 64 bits. The package would throw. */
  override int64(value: number | bigint): this {
    if (typeof value === 'bigint') return super.int64(BigInt.asIntN(64, value));
    return value >= 0 && value <= MAX_UINT32
      ? this.uint32(value >>> 0)
      : this.int64(BigInt(Math.trunc(value)));
  }

  override uint64(value: number | bigint): this {
    return this.int64(value);
  }

  override int32(value: number): this {
    return this.int64(value);
  }
}
