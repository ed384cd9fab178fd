import { varintBytes, writeVarint, writeVarint64 } from './varint.js';

/** The lower three bits of a field's tag. */
export const WireType = {
  Varint: 0,
  Bit64: 1,
  LengthDelimited: 2,
  StartGroup: 3,
  EndGroup: 4,
  Bit32: 5,
} as const;

/** The default value of fields of type bytes. */
export const EMPTY = Buffer.alloc(0);

const MAX_GROUP_DEPTH = 100;
const TWO_32 = 0x1_0000_0000;
/** Converts between a bigint and two numbers much faster than arithmetic does. */
const LONG = new DataView(new ArrayBuffer(8));

/** Reads encoded messages: the generated code is built on it. Throws if the bytes aren't valid. */
export class BinaryReader {
  pos = 0;
  readonly len: number;
  /** The nesting depth of the next field. */
  depth = 0;
  readonly #bytes: Buffer;
  readonly #isZeroCopy: boolean;
  #low = 0;
  #high = 0;

  /** With `isZeroCopy`, fields of type bytes are views of `bytes`, which then must not change; otherwise they are copies. */
  constructor(bytes: Uint8Array, isZeroCopy = false) {
    this.#bytes = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    this.len = bytes.length;
    this.#isZeroCopy = isZeroCopy;
  }

  /** Reads a tag, a length or a number. Throws above 32 bits: truncating would turn damaged bytes into a valid message. */
  uint32(): number {
    // Most values, including all tags of fields up to 15, have one byte.
    const byte = this.#bytes[this.pos];
    if (byte !== undefined && byte < 0x80) {
      this.pos++;
      return byte;
    }
    this.#readLong();
    if (this.#high !== 0) throw new RangeError('a tag or length has more than 32 bits');
    return this.#low;
  }

  int32(): number {
    if ((this.#bytes[this.pos] as number) < 0x80) return this.uint32();
    // Negative numbers have 64 bits.
    this.#readLong();
    return this.#low | 0;
  }

  bool(): boolean {
    this.#readLong();
    return this.#low !== 0 || this.#high !== 0;
  }

  int64(): bigint {
    this.#readLong();
    if (this.#high === 0) return BigInt(this.#low);
    LONG.setUint32(0, this.#high);
    LONG.setUint32(4, this.#low);
    return LONG.getBigInt64(0);
  }

  uint64(): bigint {
    return BigInt.asUintN(64, this.int64());
  }

  /** Clamps to the nearest safe integer, so that the request's own validation rejects the number with a useful error. */
  int64Number(): number {
    this.#readLong();
    const number = (this.#high | 0) * TWO_32 + this.#low;
    return Math.max(Number.MIN_SAFE_INTEGER, Math.min(number, Number.MAX_SAFE_INTEGER));
  }

  uint64Number(): number {
    this.#readLong();
    return Math.min(this.#high * TWO_32 + this.#low, Number.MAX_SAFE_INTEGER);
  }

  double(): number {
    return this.#bytes.readDoubleLE(this.#advance(8));
  }

  string(): string {
    const length = this.uint32();
    const start = this.#advance(length);
    return this.#bytes.toString('utf8', start, start + length);
  }

  bytes(): Buffer {
    const length = this.uint32();
    const start = this.#advance(length);
    const view = this.#bytes.subarray(start, start + length);
    return this.#isZeroCopy ? view : Buffer.from(view);
  }

  /** Must be called after the last field of a message: a field may not be longer than its message. */
  endAt(end: number): void {
    if (this.pos !== end) throw new RangeError('premature EOF');
  }

  /** Skips a field after its tag. */
  skip(tag: number): void {
    if (tag >>> 3 === 0) throw new Error(`illegal tag 0 (wire type ${tag})`);
    switch (tag & 7) {
      case WireType.Varint:
        this.#readLong();
        break;
      case WireType.Bit64:
        this.#advance(8);
        break;
      case WireType.Bit32:
        this.#advance(4);
        break;
      case WireType.LengthDelimited:
        this.#advance(this.uint32());
        break;
      case WireType.StartGroup:
        this.#skipGroup();
        break;
      default:
        throw wrongWireType(tag);
    }
  }

  #skipGroup(): void {
    if (++this.depth > MAX_GROUP_DEPTH) throw new Error('maximum recursion depth reached');
    for (let tag = this.uint32(); (tag & 7) !== WireType.EndGroup; tag = this.uint32()) this.skip(tag);
    this.depth--;
  }

  /** Skips `bytes` bytes, and returns the position before them. */
  #advance(bytes: number): number {
    const start = this.pos;
    if (bytes > this.len - start) throw new RangeError('premature EOF');
    this.pos = start + bytes;
    return start;
  }

  /** Reads any varint. */
  #readLong(): void {
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = this.#bytes[this.pos++];
      if (byte === undefined) throw new RangeError('premature EOF');
      const bits = byte & 0x7f;
      if (shift < 32) low |= bits << shift;
      if (shift === 28) high = bits >>> 4;
      else if (shift > 28) high |= bits << (shift - 32);
      if (byte < 0x80) {
        this.#low = low >>> 0;
        this.#high = high >>> 0;
        return;
      }
    }
    throw new Error('invalid varint');
  }
}

export function wrongWireType(tag: number): Error {
  return new Error(`wrong wireType = ${tag & 7} for field ${tag >>> 3}`);
}

/** Short messages stay where they are written, one after the other in a buffer of this size. */
const SHARED_BYTES = 8 * 1024;
const SHORT_BYTES = SHARED_BYTES / 4;
/** Long messages are written to a reused buffer, unless it is larger than this. */
const MAX_REUSED_BYTES = 4 * 1024 * 1024;

let shared = EMPTY;
/** The offset of the next short message in `shared`. */
let sharedFrom = 0;
let spare = EMPTY;

/** Writes encoded messages: the generated code is built on it. */
export class BinaryWriter {
  #bytes = shared;
  #from = sharedFrom;
  #length = sharedFrom;
  /** The offsets of the unfinished nested messages, relative to the outermost one. */
  readonly #starts: number[] = [];

  constructor() {
    // Until this message is complete, others begin in a buffer of their own.
    shared = EMPTY;
    sharedFrom = 0;
  }

  /** Returns the message. The writer can't be used afterwards. */
  finish(): Buffer {
    const bytes = this.#bytes;
    const message = bytes.subarray(this.#from, this.#length);
    if (bytes.length === SHARED_BYTES) {
      shared = bytes;
      sharedFrom = this.#length;
    } else if (bytes.length > 0 && bytes.length <= MAX_REUSED_BYTES) {
      spare = bytes;
      return Buffer.from(message);
    }
    return message;
  }

  tag(field: number, type: number): this {
    return this.uint32((field << 3) | type);
  }

  uint32(value: number): this {
    this.#reserve(5);
    // Most are tags and lengths of one byte.
    if (value < 0x80) this.#bytes[this.#length++] = value;
    else this.#length = writeVarint(this.#bytes, this.#length, value);
    return this;
  }

  int32(value: number): this {
    return this.int64(value);
  }

  bool(value: boolean): this {
    return this.uint32(value ? 1 : 0);
  }

  int64(value: number | bigint): this {
    this.#reserve(10);
    this.#length =
      typeof value === 'number' && value >= 0
        ? writeVarint(this.#bytes, this.#length, value)
        : writeVarint64(this.#bytes, this.#length, typeof value === 'bigint' ? value : BigInt(value));
    return this;
  }

  uint64(value: number | bigint): this {
    return this.int64(value);
  }

  double(value: number): this {
    this.#reserve(8);
    this.#length = this.#bytes.writeDoubleLE(value, this.#length);
    return this;
  }

  string(value: string): this {
    const length = Buffer.byteLength(value);
    this.uint32(length).#reserve(length);
    this.#length += this.#bytes.write(value, this.#length);
    return this;
  }

  bytes(value: Uint8Array): this {
    const { length } = value;
    this.uint32(length).#reserve(length);
    this.#bytes.set(value, this.#length);
    this.#length += length;
    return this;
  }

  /** Begins a message inside of this one; {@link join} ends it. */
  fork(): this {
    this.#reserve(1);
    // Most messages are shorter than 128 bytes, so that their length takes one byte.
    this.#starts.push(++this.#length - this.#from);
    return this;
  }

  /** `omittedBytes` is the length of an end of the message that the caller sends separately, after {@link finish}. */
  join(omittedBytes = 0): this {
    const start = this.#starts.pop() as number;
    const length = this.#length - this.#from - start + omittedBytes;
    const more = varintBytes(length) - 1;
    if (more > 0) this.#reserve(more);
    const at = this.#from + start;
    if (more > 0) this.#bytes.copyWithin(at + more, at, this.#length);
    this.#length += more;
    writeVarint(this.#bytes, at - 1, length);
    return this;
  }

  #reserve(bytes: number): void {
    if (this.#length + bytes > this.#bytes.length) this.#grow(this.#length - this.#from + bytes);
  }

  #grow(needed: number): void {
    let grown = spare;
    if (needed <= SHORT_BYTES) grown = Buffer.allocUnsafeSlow(SHARED_BYTES);
    else if (needed <= grown.length) spare = EMPTY;
    else grown = Buffer.allocUnsafeSlow(Math.max(2 * SHARED_BYTES, 2 * needed));
    this.#length = this.#bytes.copy(grown, 0, this.#from, this.#length);
    this.#from = 0;
    this.#bytes = grown;
  }
}
