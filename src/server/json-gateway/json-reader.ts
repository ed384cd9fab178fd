import { ConfetdError } from '../../lib/index.ts';
import { findJsonSyntaxError } from '../../lib/text/index.ts';

/** A parsed JSON value. Numbers keep their text, because IDs have more digits than a JavaScript number. */
export type Json = null | boolean | string | JsonNumber | readonly Json[] | ReadonlyMap<string, Json>;

export class JsonNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Bounds the recursion. */
const MAX_DEPTH = 1_000;
/** How many characters are searched for a syntax error. */
const ERROR_WINDOW = 4_096;
const BACKSLASH = 0x5c;
/** A short string without escapes: most keys and names. */
const SIMPLE = /"[ !#-[\]-\uffff]{0,200}"/y;
const SCALAR = /true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;

/** Reads a sequence of JSON values. Fails with invalid_argument and the messages of Go's encoding/json. */
export class JsonReader {
  readonly #text: string;
  #at = 0;
  readonly #maxValues: number;
  #values = 0;

  /** A text with more than `maxValues` values is rejected, which bounds the time for parsing. */
  constructor(text: string, maxValues = Number.POSITIVE_INFINITY) {
    this.#text = text;
    this.#maxValues = maxValues;
  }

  /** The next value; undefined at the end of the text. */
  next(): Json | undefined {
    return this.#peek() === '' ? undefined : this.#value(0);
  }

  #value(depth: number): Json {
    if (++this.#values > this.#maxValues)
      throw invalidJson(`the request has more than ${this.#maxValues} JSON values`);
    if (depth > MAX_DEPTH) throw invalidJson('exceeded max depth');
    const char = this.#peek();
    if (char === '{') return this.#object(depth);
    if (char === '[') return this.#array(depth);
    return char === '"' ? this.#string() : this.#scalar();
  }

  #object(depth: number): ReadonlyMap<string, Json> {
    const fields = new Map<string, Json>();
    this.#at++;
    if (this.#skip('}')) return fields;
    do {
      if (this.#peek() !== '"') this.#throwSyntaxError('{"":0,');
      const name = this.#string();
      if (!this.#skip(':')) this.#throwSyntaxError('{""');
      fields.set(name, this.#value(depth + 1));
    } while (this.#skip(','));
    if (!this.#skip('}')) this.#throwSyntaxError('{"":0');
    return fields;
  }

  #array(depth: number): readonly Json[] {
    const items: Json[] = [];
    this.#at++;
    if (this.#skip(']')) return items;
    do items.push(this.#value(depth + 1));
    while (this.#skip(','));
    if (!this.#skip(']')) this.#throwSyntaxError('[0');
    return items;
  }

  #string(): string {
    const text = this.#text;
    SIMPLE.lastIndex = this.#at;
    if (SIMPLE.test(text)) {
      const from = this.#at + 1;
      this.#at = SIMPLE.lastIndex;
      return text.slice(from, this.#at - 1);
    }
    let end = text.indexOf('"', this.#at + 1);
    while (end !== -1 && this.#isEscaped(end)) end = text.indexOf('"', end + 1);
    try {
      const value: string = JSON.parse(text.slice(this.#at, end === -1 ? undefined : end + 1));
      this.#at = end + 1;
      return value;
    } catch {
      return this.#throwSyntaxError('');
    }
  }

  /** Whether an odd number of backslashes precedes a character of a string. */
  #isEscaped(at: number): boolean {
    let from = at;
    while (this.#text.charCodeAt(from - 1) === BACKSLASH) from--;
    return (at - from) % 2 === 1;
  }

  #scalar(): Json {
    SCALAR.lastIndex = this.#at;
    const [text] = SCALAR.exec(this.#text) ?? this.#throwSyntaxError('');
    const after = this.#text[this.#at + text.length];
    // The number is incomplete, such as `1.` or `1e`.
    if (after === '.' || after === 'e' || after === 'E') this.#throwSyntaxError('');
    this.#at += text.length;
    if (text === 'null') return null;
    return text === 'true' || text === 'false' ? text === 'true' : new JsonNumber(text);
  }

  /** The next character that isn't whitespace; '' at the end. */
  #peek(): string {
    const text = this.#text;
    let code = text.charCodeAt(this.#at);
    while (code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09)
      code = text.charCodeAt(++this.#at);
    return text[this.#at] ?? '';
  }

  #skip(char: string): boolean {
    if (this.#peek() !== char) return false;
    this.#at++;
    return true;
  }

  /** `prefix` is the shortest text that puts a parser into the current state, so that it reports the same error. */
  #throwSyntaxError(prefix: string): never {
    const rest = this.#text.slice(this.#at, this.#at + ERROR_WINDOW);
    const { message, at } = findJsonSyntaxError(prefix + rest);
    if (at !== undefined) throw invalidJson(message);
    throw invalidJson(rest.length < ERROR_WINDOW ? 'unexpected EOF' : 'invalid string or numeric literal');
  }
}

export function invalidJson(message: string): ConfetdError {
  return new ConfetdError('invalid_argument', message);
}
