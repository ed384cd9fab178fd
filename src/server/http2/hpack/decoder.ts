import { ConnectionError } from '../errors.js';
import { decodeHuffman } from './huffman.js';
import { fieldSize, HeaderTable } from './table.js';

/** The default of SETTINGS_HEADER_TABLE_SIZE. */
export const TABLE_BYTES = 4_096;

const MAX_CACHED_BLOCKS = 64;
const MAX_CACHED_BLOCK_BYTES = 512;

/** A number has at most 28 bits, so that it can't overflow. */
const MAX_SHIFT = 28;

export interface HeaderLimits {
  readonly tableBytes: number;
  /** The limit for a decoded header list. A longer list is truncated. */
  readonly listBytes: number;
}

/**
 * Decodes the header blocks that one peer sends (RFC 7541). `build` converts each list of alternating names and values
 * to the caller's representation. Most blocks of a connection are identical and don't change the table, so their
 * results are cached.
 */
export class HeaderDecoder<Headers> {
  readonly #limits: HeaderLimits;
  readonly #build: (fields: readonly string[], isComplete: boolean) => Headers;
  readonly #table: HeaderTable;
  /** Decoded headers by the bytes of their block. Valid until the table changes. */
  readonly #cache = new Map<string, Headers>();
  #block: Buffer = Buffer.alloc(0);
  #at = 0;

  constructor(limits: HeaderLimits, build: (fields: readonly string[], isComplete: boolean) => Headers) {
    this.#limits = limits;
    this.#build = build;
    this.#table = new HeaderTable(limits.tableBytes);
  }

  decode(block: Buffer): Headers {
    const key = block.length <= MAX_CACHED_BLOCK_BYTES ? block.toString('latin1') : '';
    const cached = this.#cache.get(key);
    if (cached !== undefined) return cached;
    this.#block = block;
    this.#at = 0;
    const fields: string[] = [];
    let bytes = 0;
    let isSameTable = this.#resize();
    while (this.#at < block.length) {
      const first = block[this.#at] as number;
      let name: string;
      let value: string;
      if (first >= 0x80) {
        ({ name, value } = this.#entry(this.#integer(7)));
      } else {
        if (first >= 0x20 && first < 0x40)
          throw ConnectionError.compression('a dynamic table size update within a header block');
        const addsToTable = first >= 0x40;
        const index = this.#integer(addsToTable ? 6 : 4);
        name = index === 0 ? this.#string() : this.#entry(index).name;
        value = this.#string();
        if (addsToTable) {
          this.#table.add(name, value);
          isSameTable = false;
        }
      }
      bytes += fieldSize(name, value);
      if (bytes <= this.#limits.listBytes) fields.push(name, value);
    }
    const headers = this.#build(fields, bytes <= this.#limits.listBytes);
    if (!isSameTable) this.#cache.clear();
    else if (key !== '' && this.#cache.size < MAX_CACHED_BLOCKS) this.#cache.set(key, headers);
    return headers;
  }

  /** Applies the dynamic table size updates at the start of a block. Returns true if there are none. */
  #resize(): boolean {
    let isSame = true;
    while (((this.#block[this.#at] ?? 0) & 0xe0) === 0x20) {
      const bytes = this.#integer(5);
      if (bytes > this.#limits.tableBytes)
        throw ConnectionError.compression(`a dynamic table of ${bytes} bytes`);
      this.#table.resize(bytes);
      isSame = false;
    }
    return isSame;
  }

  #entry(index: number): { readonly name: string; readonly value: string } {
    const entry = this.#table.at(index);
    if (entry === undefined) throw ConnectionError.compression(`no header has the index ${index}`);
    return entry;
  }

  /** Reads an integer with a prefix of `bits` bits (RFC 7541, section 5.1). */
  #integer(bits: number): number {
    const mask = (1 << bits) - 1;
    let value = this.#byte() & mask;
    if (value < mask) return value;
    for (let shift = 0; shift < MAX_SHIFT; shift += 7) {
      const byte = this.#byte();
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw ConnectionError.compression('a number is too long');
  }

  #string(): string {
    const isHuffman = (this.#block[this.#at] ?? 0) >= 0x80;
    const length = this.#integer(7);
    const from = this.#at;
    const to = from + length;
    if (to > this.#block.length) throw ConnectionError.compression('a header block ends within a string');
    this.#at = to;
    return isHuffman ? decodeHuffman(this.#block, from, to) : this.#block.toString('latin1', from, to);
  }

  #byte(): number {
    const byte = this.#block[this.#at++];
    if (byte === undefined) throw ConnectionError.compression('a header block ends within a field');
    return byte;
  }
}
