import { encodeHuffman } from './huffman.js';
import { HeaderTable } from './table.js';

/** Encodes header blocks for one connection (RFC 7541), or for any connections if it has no dynamic table. */
export class HeaderEncoder {
  readonly #table: HeaderTable;

  constructor(tableBytes = 0) {
    this.#table = new HeaderTable(tableBytes);
  }

  /** Encodes alternating names and values. Each of their characters is one byte. */
  encode(fields: readonly string[]): Buffer {
    const parts: Buffer[] = [];
    for (let at = 0; at < fields.length; at += 2)
      parts.push(...this.#field(fields[at] as string, fields[at + 1] as string));
    return Buffer.concat(parts);
  }

  #field(name: string, value: string): readonly Buffer[] {
    const exact = this.#table.indexOf(name, value);
    if (exact !== 0) return [integer(0x80, 7, exact)];
    const index = this.#table.indexOfName(name);
    const head = this.#table.add(name, value) ? integer(0x40, 6, index) : integer(0, 4, index);
    return index === 0 ? [head, string(name), string(value)] : [head, string(value)];
  }
}

/** A dynamic table size update to 0: the dynamic table isn't used from now on. */
export const NO_TABLE = integer(0x20, 5, 0);

/**
 * Encodes an integer with a prefix of `bits` bits; `flags` fills the rest of the first byte (RFC 7541, section 5.1).
 */
function integer(flags: number, bits: number, value: number): Buffer {
  const mask = (1 << bits) - 1;
  if (value < mask) return Buffer.from([flags | value]);
  const bytes = [flags | mask];
  let remainder = value - mask;
  for (; remainder >= 0x80; remainder >>>= 7) bytes.push((remainder & 0x7f) | 0x80);
  return Buffer.from([...bytes, remainder]);
}

function string(text: string): Buffer {
  const huffman = encodeHuffman(text);
  return huffman.length < text.length
    ? Buffer.concat([integer(0x80, 7, huffman.length), huffman])
    : Buffer.concat([integer(0, 7, text.length), Buffer.from(text, 'latin1')]);
}
