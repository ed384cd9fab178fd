import type { TextPosition } from '../../../lib/text/index.js';

export type KeyPath = readonly (string | number)[];

/**
 * Finds the positions of keys and values in a TOML text, because the parser reports positions only for syntax errors.
 * The text must have been parsed successfully; otherwise positions may be missing, but nothing throws.
 */
export class Positions {
  readonly #text: string;
  readonly #keys = new Map<string, number>();
  readonly #values = new Map<string, number>();
  /** Highest index of each `[[table]]` so far, by its path. */
  readonly #counts = new Map<string, number>();
  readonly #lineStarts: readonly number[];
  #at = 0;

  constructor(text: string) {
    this.#text = text;
    this.#lineStarts = [0, ...Array.from(text.matchAll(/\n/g), ({ index }) => index + 1)];
    this.#document();
  }

  /** Returns the position of a key, a table's header or an array element. */
  key(path: KeyPath): TextPosition | undefined {
    return this.#place(this.#keys.get(id(path)));
  }

  value(path: KeyPath): TextPosition | undefined {
    return this.#place(this.#values.get(id(path)) ?? this.#keys.get(id(path)));
  }

  /**
   * Returns the value as written, because parsing loses details such as the `0o` in `0o644`. The text ends at a nested
   * value or a comment.
   */
  raw(path: KeyPath): string {
    const offset = this.#values.get(id(path));
    return offset === undefined
      ? ''
      : (/^[^\s,\]}#]*/.exec(this.#text.slice(offset, offset + 64))?.[0] ?? '');
  }

  #place(offset: number | undefined): TextPosition | undefined {
    if (offset === undefined) return undefined;
    let [low, high] = [0, this.#lineStarts.length];
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if ((this.#lineStarts[middle] ?? 0) <= offset) low = middle;
      else high = middle;
    }
    return { line: low + 1, column: offset - (this.#lineStarts[low] ?? 0) + 1 };
  }

  #document(): void {
    let table: KeyPath = [];
    while (this.#skipSpace()) {
      const start = this.#at;
      if (this.#text[this.#at] === '[') table = this.#header();
      else this.#pair(table, 0);
      // The rest of the line is a comment; anything else would have been rejected by the parser.
      if (this.#at === start) this.#skipLine();
    }
  }

  #header(): KeyPath {
    const start = this.#at;
    const isArray = this.#text.startsWith('[[', start);
    this.#at += isArray ? 2 : 1;
    const written = this.#keyPath();
    this.#skipLine();
    let path: KeyPath = [];
    for (const [at, name] of written.entries()) {
      path = [...path, name];
      const key = id(path);
      if (!this.#keys.has(key) || (!isArray && at === written.length - 1)) this.#keys.set(key, start);
      const last = this.#counts.get(key);
      if (isArray && at === written.length - 1) {
        this.#counts.set(key, (last ?? -1) + 1);
        path = [...path, (last ?? -1) + 1];
        this.#keys.set(id(path), start);
      } else if (last !== undefined) {
        path = [...path, last];
      }
    }
    return path;
  }

  #pair(table: KeyPath, depth: number): void {
    const start = this.#at;
    const path = [...table, ...this.#keyPath()];
    this.#skipBlanks();
    if (path.length === table.length || this.#text[this.#at] !== '=') return;
    // A dotted key defines its parent tables where they first appear.
    for (let length = table.length + 1; length < path.length; length++) {
      const parent = id(path.slice(0, length));
      if (!this.#keys.has(parent)) this.#keys.set(parent, start);
    }
    this.#keys.set(id(path), start);
    this.#at++;
    this.#skipBlanks();
    this.#value(path, depth);
  }

  #value(path: KeyPath, depth: number): void {
    this.#values.set(id(path), this.#at);
    const first = this.#text[this.#at];
    if (first === '"' || first === "'") this.#string();
    else if (first === '[' && depth < MAX_DEPTH) this.#items(']', path, depth + 1);
    else if (first === '{' && depth < MAX_DEPTH) this.#items('}', path, depth + 1);
    else this.#skipMatch(/[^\s,\]}#]*/y);
  }

  /** Reads an array or an inline table, up to its closing bracket. */
  #items(close: ']' | '}', path: KeyPath, depth: number): void {
    this.#at++;
    for (let index = 0; this.#skipSpace() && this.#text[this.#at] !== close; index++) {
      const start = this.#at;
      if (close === '}') this.#pair(path, depth);
      else {
        const element = [...path, index];
        this.#keys.set(id(element), start);
        this.#value(element, depth);
      }
      this.#skipSpace();
      if (this.#text[this.#at] === ',') this.#at++;
      if (this.#at === start) return;
    }
    this.#at++;
  }

  /** Reads a dotted key such as `a."b c".d`, up to the first character that can't belong to it. */
  #keyPath(): string[] {
    const names: string[] = [];
    for (;;) {
      this.#skipBlanks();
      const start = this.#at;
      const quote = this.#text[start];
      if (quote === '"' || quote === "'") this.#string();
      else this.#skipMatch(/[A-Za-z0-9_-]+/y);
      if (this.#at === start) return names;
      const written = this.#text.slice(start, this.#at);
      names.push(
        quote === '"' ? decodeEscapes(written.slice(1, -1)) : quote === "'" ? written.slice(1, -1) : written,
      );
      this.#skipBlanks();
      if (this.#text[this.#at] !== '.') return names;
      this.#at++;
    }
  }

  #string(): void {
    this.#skipMatch(
      /"""(?:[^\\]|\\[\s\S])*?"{3,5}(?!")|'''[\s\S]*?'{3,5}(?!')|"(?:[^"\\\n]|\\.)*"?|'[^'\n]*'?/y,
    );
  }

  /** Skips whitespace, newlines and comments. Returns false at the end of the text. */
  #skipSpace(): boolean {
    this.#skipMatch(/(?:\s|#[^\n]*)*/y);
    return this.#at < this.#text.length;
  }

  #skipBlanks(): void {
    this.#skipMatch(/[ \t]*/y);
  }

  #skipLine(): void {
    this.#skipMatch(/[^\n]*\n?/y);
  }

  #skipMatch(pattern: RegExp): void {
    pattern.lastIndex = this.#at;
    if (pattern.test(this.#text)) this.#at = pattern.lastIndex;
  }
}

/** Deeper values are skipped without recording positions; no known key nests that deep. */
const MAX_DEPTH = 16;

function id(path: KeyPath): string {
  return JSON.stringify(path);
}

function decodeEscapes(text: string): string {
  return text.replace(/\\(?:u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|(.))/gs, (all, short, long, letter) => {
    if (letter !== undefined) return ESCAPES[String(letter)] ?? String(letter);
    const code = Number.parseInt(String(short ?? long), 16);
    return code <= 0x10ffff ? String.fromCodePoint(code) : String(all);
  });
}

const ESCAPES: Readonly<Record<string, string>> = { b: '\b', t: '\t', n: '\n', f: '\f', r: '\r' };
