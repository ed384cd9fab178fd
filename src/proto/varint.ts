/** Protobuf varints for code that writes into a buffer of its own, which the writer of wire.ts can't do. */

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
