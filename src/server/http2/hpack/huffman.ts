import { ConnectionError } from '../errors.js';

/** Length in bits of the code of each byte, and of EOS at the end (RFC 7541, appendix B). */
const LENGTHS = [
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28,
  28, 28, 28, 28, 28, 6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7,
  8, 15, 6, 12, 10, 13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19,
  13, 14, 6, 15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13,
  28, 20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21,
  22, 23, 22, 23, 23, 24, 22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23,
  22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23, 26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25,
  19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27, 20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25,
  25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26, 30,
] as const;
const MAX_LENGTH = 30;
const EOS = 256;

/**
 * The code is canonical: sorted by length and then by symbol, the codes are consecutive numbers. So bits form a complete
 * code as soon as they are below the limit of their length.
 */
const CODES = new Uint32Array(LENGTHS.length);
const SYMBOLS = new Uint16Array(LENGTHS.length);
const LIMITS = new Uint32Array(MAX_LENGTH + 1);
/** For each length, the number to add to a code to get its index in `SYMBOLS`. */
const OFFSETS = new Int32Array(MAX_LENGTH + 1);
{
  let code = 0;
  let index = 0;
  for (let length = 1; length <= MAX_LENGTH; length++) {
    code *= 2;
    OFFSETS[length] = index - code;
    for (let symbol = 0; symbol < LENGTHS.length; symbol++) {
      if (LENGTHS[symbol] !== length) continue;
      SYMBOLS[index++] = symbol;
      CODES[symbol] = code++;
    }
    LIMITS[length] = code;
  }
}

/** Decodes the bytes from `at` to `end` to characters of one byte each. */
export function decodeHuffman(bytes: Uint8Array, at: number, end: number): string {
  let text = '';
  let code = 0;
  let length = 0;
  for (let index = at; index < end; index++) {
    const byte = bytes[index] as number;
    for (let bit = 7; bit >= 0; bit--) {
      code = (code << 1) | ((byte >> bit) & 1);
      length++;
      if (code >= (LIMITS[length] as number)) continue;
      const symbol = SYMBOLS[code + (OFFSETS[length] as number)] as number;
      if (symbol === EOS) throw ConnectionError.compression('a string contains the end-of-string code');
      text += String.fromCharCode(symbol);
      code = 0;
      length = 0;
    }
  }
  // The last byte is padded with a prefix of EOS, whose bits are all set.
  if (length > 7 || code !== (1 << length) - 1)
    throw ConnectionError.compression('a string has invalid padding');
  return text;
}

/** Encodes text whose characters have one byte each. */
export function encodeHuffman(text: string): Buffer {
  const bytes: number[] = [];
  let bits = 0;
  let length = 0;
  for (let at = 0; at < text.length; at++) {
    const symbol = text.charCodeAt(at) & 0xff;
    // Up to 37 bits: too many for the bitwise operators.
    bits = bits * 2 ** (LENGTHS[symbol] as number) + (CODES[symbol] as number);
    length += LENGTHS[symbol] as number;
    for (; length >= 8; bits %= 2 ** length) {
      length -= 8;
      bytes.push(Math.floor(bits / 2 ** length));
    }
  }
  if (length > 0) bytes.push((bits << (8 - length)) | (0xff >> length));
  return Buffer.from(bytes);
}
