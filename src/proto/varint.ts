/** Hand-written protobuf varints, for data that is encoded or decoded with every entry. */

/** The encoded size of `value`, a safe non-negative integer. */
export function varintBytes(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x20_0000) return 3;
  if (value < 0x1000_0000) return 4;
  if (value < 0x8_0000_0000) return 5;
  if (value < 0x400_0000_0000) return 6;
  if (value < 0x2_0000_0000_0000) return 7;
  return 8;
}

/** Splits a bigint into two numbers, because BigInt arithmetic is several times slower. */
const LONG = new DataView(new ArrayBuffer(8));

/** Writes `value`, a safe non-negative integer, at `at`; returns the offset after it. */
export function writeVarint(buffer: Buffer, at: number, value: number): number {
  let end = at;
  let remaining = value;
  while (remaining >= 0x8000_0000) {
    buffer[end++] = (remaining % 0x80) | 0x80;
    remaining = Math.floor(remaining / 0x80);
  }
  while (remaining >= 0x80) {
    buffer[end++] = (remaining & 0x7f) | 0x80;
    remaining >>>= 7;
  }
  buffer[end++] = remaining;
  return end;
}

/** Like {@link writeVarint} for any 64-bit value. */
export function writeVarint64(buffer: Buffer, at: number, value: bigint): number {
  LONG.setBigInt64(0, value);
  let high = LONG.getUint32(0);
  let low = LONG.getUint32(4);
  let end = at;
  while (high > 0 || low >= 0x80) {
    buffer[end++] = (low & 0x7f) | 0x80;
    low = ((low >>> 7) | (high << 25)) >>> 0;
    high >>>= 7;
  }
  buffer[end++] = low;
  return end;
}
