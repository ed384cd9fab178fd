import { utf8ToByteString } from '../bytes.js';
import { bytesOf, byteText } from './byte-text.js';
import { goQuote } from './go-quote.js';
import { placeAt, type TextPlace } from './text-place.js';

/** The first syntax error in a JSON text. */
export interface JsonFault {
  /** The message of Go's encoding/json. */
  readonly sentence: string;
  /** Offset of the invalid character; undefined if the text ends too early. */
  readonly at: number | undefined;
}

/**
 * Explains why JSON.parse refused a text. V8's own message doesn't always include the position, and it quotes the text,
 * which may be secret.
 */
export function jsonFault(text: string): JsonFault {
  return new Scanner(text).fault();
}

/** Like {@link jsonFault}, with line and column; if the text ends too early, this is its end. */
export function jsonFaultPlace(text: string): TextPlace & { readonly message: string } {
  const { sentence, at } = jsonFault(text);
  const before = at === undefined ? text : byteText(bytesOf(text).subarray(0, at));
  return { ...placeAt(before, before.length), message: sentence };
}

/** The name that Go uses for a JSON value's type. */
export function jsonKind(parsed: unknown): string {
  if (Array.isArray(parsed)) return 'array';
  if (typeof parsed === 'boolean') return 'bool';
  return parsed === null ? 'null' : typeof parsed;
}

const SPACES = ' \t\r\n';
const DIGITS = '0123456789';
const END = 'unexpected end of JSON input';

/** Thrown at the first syntax error. */
class Fault extends Error {}

/** Reads JSON byte by byte up to the first error. Nesting uses no stack. */
class Scanner {
  readonly #bytes: string;
  #at = 0;

  constructor(text: string) {
    this.#bytes = utf8ToByteString(text);
  }

  fault(): JsonFault {
    try {
      return this.#document();
    } catch (fault) {
      if (!(fault instanceof Fault)) throw fault;
      return { sentence: fault.message, at: this.#at < this.#bytes.length ? this.#at : undefined };
    }
  }

  /** Each round reads the beginning of an object or an array, or a whole value and what follows it. */
  #document(): never {
    /** The brackets that are still to be closed, innermost last. */
    const closers: string[] = [];
    for (;;) {
      if (this.#takeToken('{')) {
        if (!this.#takeToken('}')) {
          closers.push('}');
          this.#key();
          continue;
        }
      } else if (this.#takeToken('[')) {
        if (!this.#takeToken(']')) {
          closers.push(']');
          continue;
        }
      } else this.#scalar();

      while (this.#takeToken(closers.at(-1) ?? '')) closers.pop();
      if (closers.length === 0) this.#refuse('after top-level value');
      const isInObject = closers.at(-1) === '}';
      this.#need(',', isInObject ? 'after object key:value pair' : 'after array element');
      if (isInObject) this.#key();
    }
  }

  #key(): void {
    if (!this.#takeToken('"')) this.#refuse('looking for beginning of object key string');
    this.#string();
    if (!this.#takeToken(':')) this.#refuse('after object key');
  }

  #scalar(): void {
    const first = this.#bytes.charAt(this.#at);
    const literal = ['true', 'false', 'null'].find((word) => word.startsWith(first));
    if (literal !== undefined) {
      for (const char of literal) this.#need(char, `in literal ${literal} (expecting '${char}')`);
    } else if (this.#take('"')) this.#string();
    else if (this.#take('-') || DIGITS.includes(first)) this.#number();
    else this.#refuse('looking for beginning of value');
  }

  /** Reads a string after its opening quote. */
  #string(): void {
    while (!this.#take('"')) {
      const char = this.#bytes[this.#at];
      if (char === undefined) throw new Fault(END);
      if (char < ' ') this.#refuse('in string literal');
      this.#at++;
      if (char === '\\') this.#escape();
    }
  }

  #escape(): void {
    if (this.#take('bfnrt\\/"')) return;
    this.#need('u', 'in string escape code');
    for (let count = 0; count < 4; count++)
      this.#need(`${DIGITS}abcdefABCDEF`, 'in \\u hexadecimal character escape');
  }

  /** Reads a number after its sign. */
  #number(): void {
    // A digit after a leading 0 isn't part of the number.
    if (!this.#take('0')) this.#digits('in numeric literal');
    if (this.#take('.')) this.#digits('after decimal point in numeric literal');
    if (this.#take('eE')) {
      this.#take('+-');
      this.#digits('in exponent of numeric literal');
    }
  }

  #digits(context: string): void {
    this.#need(DIGITS, context);
    while (this.#isAt(DIGITS)) this.#at++;
  }

  #isAt(chars: string): boolean {
    const char = this.#bytes[this.#at];
    return char !== undefined && chars.includes(char);
  }

  /** Reads the next character if it is one of these. */
  #take(chars: string): boolean {
    if (!this.#isAt(chars)) return false;
    this.#at++;
    return true;
  }

  /** The same after whitespace, where the text must not end. */
  #takeToken(chars: string): boolean {
    while (this.#isAt(SPACES)) this.#at++;
    if (this.#at === this.#bytes.length) throw new Fault(END);
    return this.#take(chars);
  }

  #need(chars: string, context: string): void {
    if (!this.#take(chars)) this.#refuse(context);
  }

  #refuse(context: string): never {
    // At the end of the text, Go's scanner sees one more space, which is an error inside a number or a literal.
    const char = this.#bytes[this.#at] ?? ' ';
    const quoted = char === '"' ? `'"'` : char === "'" ? `'\\''` : `'${goQuote(char).slice(1, -1)}'`;
    throw new Fault(`invalid character ${quoted} ${context}`);
  }
}
