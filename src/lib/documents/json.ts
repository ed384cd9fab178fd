import { parseJson } from '../text/json.ts';
import { locateJsonSyntaxError } from '../text/json-syntax-error.ts';
import { type Data, type Document, DocumentError, Reading, Unquoted } from './document.ts';

/** A mistake in the syntax, as opposed to an exceeded limit. */
export class JsonError extends DocumentError {}

const LITERAL = /true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?/y;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/**
 * Unlike JSON.parse, keeps the text of each number, and notices a repeated name.
 * @throws {DocumentError}
 */
export function readJson(text: string, tick?: () => void): Document {
  const reading = new Reading(text, tick);
  return reading.finish(() => new JsonReader(reading).root());
}

class JsonReader {
  readonly #reading: Reading;
  readonly #text: string;
  #at = 0;

  constructor(reading: Reading) {
    this.#reading = reading;
    this.#text = reading.text;
  }

  root(): Data {
    const root = this.#value();
    return this.#peek() === undefined ? root : this.#fail();
  }

  #value(): Data {
    this.#reading.count();
    if (this.#accept('{')) return this.#map();
    if (this.#accept('[')) return this.#list();
    if (this.#peek() === '"') return this.#string();
    LITERAL.lastIndex = this.#at;
    const literal = LITERAL.exec(this.#text)?.[0] ?? this.#fail();
    this.#at += literal.length;
    return new Unquoted(literal);
  }

  #map(): Data {
    const map = new Map<string, Data>();
    if (this.#accept('}')) return map;
    const offsets = new Map<string, number>();
    do {
      if (this.#peek() !== '"') this.#fail();
      const offset = this.#at;
      const name = this.#string();
      this.#reading.addName(offsets, name, offset);
      map.set(name, this.#accept(':') ? this.#value() : this.#fail());
    } while (this.#accept(','));
    return this.#accept('}') ? map : this.#fail();
  }

  #list(): Data {
    const list: Data[] = [];
    if (this.#accept(']')) return list;
    do list.push(this.#value());
    while (this.#accept(','));
    return this.#accept(']') ? list : this.#fail();
  }

  #string(): string {
    const start = this.#at;
    let end = start + 1;
    let hasEscapes = false;
    for (let code = this.#text.charCodeAt(end); code !== QUOTE; code = this.#text.charCodeAt(end)) {
      // After the end of the text, the code is NaN.
      if (!(code >= 0x20)) this.#fail();
      hasEscapes ||= code === BACKSLASH;
      end += code === BACKSLASH ? 2 : 1;
    }
    this.#at = end + 1;
    if (!hasEscapes) return this.#text.slice(start + 1, end);
    const text = parseJson(this.#text.slice(start, this.#at));
    return typeof text === 'string' ? text : this.#fail();
  }

  /** Skips white space, and returns the next character. */
  #peek(): string | undefined {
    let char = this.#text[this.#at];
    while (char === ' ' || char === '\n' || char === '\t' || char === '\r') char = this.#text[++this.#at];
    return char;
  }

  #accept(char: string): boolean {
    if (this.#peek() !== char) return false;
    this.#at++;
    return true;
  }

  #fail(): never {
    const { message, ...position } = locateJsonSyntaxError(this.#text);
    throw new JsonError(`not valid JSON: ${message}`, position);
  }
}
