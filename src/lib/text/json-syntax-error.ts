import { utf8ToByteString } from '../bytes.ts';
import { bytesOf, byteText } from './byte-text.ts';
import { goQuote } from './go-strconv.ts';
import { positionAt, type TextPosition } from './position.ts';

/** The first syntax error in a JSON text. */
export interface JsonSyntaxError {
  /** The message of Go's encoding/json. */
  readonly message: string;
  /** Offset of the invalid character; undefined if the text ends too early. */
  readonly at: number | undefined;
}

/**
 * Explains why JSON.parse rejected a text. V8's own message doesn't always include the position, and it quotes the text,
 * which may be secret.
 */
export function findJsonSyntaxError(text: string): JsonSyntaxError {
  return new Scanner(text).firstError();
}

/** Like {@link findJsonSyntaxError}, with line and column; if the text ends too early, this is its end. */
export function locateJsonSyntaxError(text: string): TextPosition & { readonly message: string } {
  const { message, at } = findJsonSyntaxError(text);
  const before = at === undefined ? text : byteText(bytesOf(text).subarray(0, at));
  return { ...positionAt(before, before.length), message };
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
class ScanError extends Error {}

/** Reads JSON byte by byte up to the first error. Nesting uses no stack. */
class Scanner {
  readonly #bytes: string;
  #at = 0;

  constructor(text: string) {
    this.#bytes = utf8ToByteString(text);
  }

  firstError(): JsonSyntaxError {
    try {
      return this.#document();
    } catch (error) {
      if (!(error instanceof ScanError)) throw error;
      return { message: error.message, at: this.#at < this.#bytes.length ? this.#at : undefined };
    }
  }

  /** Each iteration reads the beginning of an object or an array, or a whole value and what follows it. */
  #document(): never {
    /** The brackets that are still to be closed, innermost last. */
    const closers: string[] = [];
    for (;;) {
      if (this.#acceptToken('{')) {
        if (!this.#acceptToken('}')) {
          closers.push('}');
          this.#key();
          continue;
        }
      } else if (this.#acceptToken('[')) {
        if (!this.#acceptToken(']')) {
          closers.push(']');
          continue;
        }
      } else this.#scalar();

      while (this.#acceptToken(closers.at(-1) ?? '')) closers.pop();
      if (closers.length === 0) this.#fail('after top-level value');
      const isInObject = closers.at(-1) === '}';
      this.#expect(',', isInObject ? 'after object key:value pair' : 'after array element');
      if (isInObject) this.#key();
    }
  }

  #key(): void {
    if (!this.#acceptToken('"')) this.#fail('looking for beginning of object key string');
    this.#string();
    if (!this.#acceptToken(':')) this.#fail('after object key');
  }

  #scalar(): void {
    const first = this.#bytes.charAt(this.#at);
    const literal = ['true', 'false', 'null'].find((word) => word.startsWith(first));
    if (literal !== undefined) {
      for (const char of literal) this.#expect(char, `in literal ${literal} (expecting '${char}')`);
    } else if (this.#accept('"')) this.#string();
    else if (this.#accept('-') || DIGITS.includes(first)) this.#number();
    else this.#fail('looking for beginning of value');
  }

  /** Reads a string after its opening quote. */
  #string(): void {
    while (!this.#accept('"')) {
      const char = this.#bytes[this.#at];
      if (char === undefined) throw new ScanError(END);
      if (char < ' ') this.#fail('in string literal');
      this.#at++;
      if (char === '\\') this.#escape();
    }
  }

  #escape(): void {
    if (this.#accept('bfnrt\\/"')) return;
    this.#expect('u', 'in string escape code');
    for (let count = 0; count < 4; count++)
      this.#expect(`${DIGITS}abcdefABCDEF`, 'in \\u hexadecimal character escape');
  }

  /** Reads a number after its sign. */
  #number(): void {
    // A digit after a leading 0 isn't part of the number.
    if (!this.#accept('0')) this.#digits('in numeric literal');
    if (this.#accept('.')) this.#digits('after decimal point in numeric literal');
    if (this.#accept('eE')) {
      this.#accept('+-');
      this.#digits('in exponent of numeric literal');
    }
  }

  #digits(context: string): void {
    this.#expect(DIGITS, context);
    while (this.#isAt(DIGITS)) this.#at++;
  }

  #isAt(chars: string): boolean {
    const char = this.#bytes[this.#at];
    return char !== undefined && chars.includes(char);
  }

  /** Reads the next character if it is one of these. */
  #accept(chars: string): boolean {
    if (!this.#isAt(chars)) return false;
    this.#at++;
    return true;
  }

  /** Like `#accept`, after whitespace, where the text must not end. */
  #acceptToken(chars: string): boolean {
    while (this.#isAt(SPACES)) this.#at++;
    if (this.#at === this.#bytes.length) throw new ScanError(END);
    return this.#accept(chars);
  }

  #expect(chars: string, context: string): void {
    if (!this.#accept(chars)) this.#fail(context);
  }

  #fail(context: string): never {
    // At the end of the text, Go's scanner sees one more space, which is an error inside a number or a literal.
    const char = this.#bytes[this.#at] ?? ' ';
    const quoted = char === '"' ? `'"'` : char === "'" ? `'\\''` : `'${goQuote(char).slice(1, -1)}'`;
    throw new ScanError(`invalid character ${quoted} ${context}`);
  }
}
