import { constants } from 'node:os';
import { parseDuration } from '../../../lib/index.js';
import type { CommandSpec } from '../../../lib/subprocess/index.js';
import { closestMatch, invalidUtf8Position, type TextPosition } from '../../../lib/text/index.js';
import type { Position, Problem } from '../types.js';
import { parseToml, type TomlTable } from './parse.js';
import { type KeyPath, Positions } from './positions.js';

/**
 * Typed access to the keys of one table. A wrong value is reported as a {@link Problem} that says what was expected,
 * and is returned as undefined, as is a missing key.
 */
export class Fields {
  readonly #table: TomlTable;
  readonly #path: KeyPath;
  readonly #file: string;
  readonly #positions: Positions;
  readonly #problems: Problem[];
  /** The keys as written, by their names in lower case: confd doesn't distinguish `Keys` from `keys`. */
  readonly #written: ReadonlyMap<string, string>;
  readonly #known = new Set<string>();

  constructor(table: TomlTable, path: KeyPath, file: string, positions: Positions, problems: Problem[]) {
    this.#table = table;
    this.#path = path;
    this.#file = file;
    this.#positions = positions;
    this.#problems = problems;
    this.#written = new Map(Object.keys(table).map((key) => [key.toLowerCase(), key]));
  }

  /** Whether a reader of tables knows a key: it asks an empty table for it. */
  static isReadBy(read: (fields: Fields) => unknown, key: string): boolean {
    const empty = new Fields({}, [], '', new Positions(''), []);
    read(empty);
    return empty.#known.has(key);
  }

  /** The position of the table's header. Its line and column are looked up only when they are read: see {@link Positions}. */
  get position(): Position {
    const header = (): TextPosition => this.#headerPlace();
    return {
      file: this.#file,
      get line() {
        return header().line;
      },
      get column() {
        return header().column;
      },
    };
  }

  has(key: string): boolean {
    const written = this.#nameOf(key);
    this.#known.add(written);
    return Object.hasOwn(this.#table, written);
  }

  /** Reports a key that is missing, with what to write. */
  require(key: string, example: string): void {
    if (!this.has(key)) this.error(key, `${key} is missing: write ${example}`);
  }

  text(key: string): string | undefined {
    const value = this.#take(key);
    if (value === undefined) return undefined;
    if (typeof value !== 'string') return this.#expected(key, `text in quotes, such as ${key} = "…"`, value);
    return this.#noNul(key, value);
  }

  /** A string that must not be empty. */
  name(key: string): string | undefined {
    const value = this.text(key);
    if (value === '') return this.error(key, `${key} is empty: leave it out, or write a value`);
    return value;
  }

  texts(key: string): readonly string[] | undefined {
    const value = this.#take(key);
    if (value === undefined) return undefined;
    if (!Array.isArray(value)) {
      return this.#expected(key, `a list of strings, such as ${key} = ["/a", "/b"]`, value);
    }
    for (const [at, item] of value.entries()) {
      if (typeof item !== 'string') return this.#expected(key, 'text in quotes', item, at);
    }
    return value.every((item) => this.#noNul(key, item) !== undefined) ? value : undefined;
  }

  /** With `unset`, an empty text is the same as none, as in confd. */
  command(key: string, ifEmpty: 'refuse' | 'unset' = 'refuse'): CommandSpec | undefined {
    const value = this.#take(key);
    if (value === undefined) return undefined;
    if (typeof value === 'string') {
      if (value.trim() === '') {
        if (ifEmpty === 'unset') return undefined;
        return this.error(key, `${key} is empty: write a command`);
      }
      return this.#noNul(key, value);
    }
    const words = `a command in quotes (for /bin/sh) or a list of words, such as ${key} = ["nginx", "-t"]`;
    if (!Array.isArray(value)) return this.#expected(key, words, value);
    if (value.every((word) => typeof word === 'string') && (value[0] ?? '') === '')
      return this.error(key, `${key} names no program: expected ${words}`);
    return this.texts(key);
  }

  /** A duration in milliseconds, given as a Go duration or a whole number of seconds. */
  duration(key: string, least: 'zero' | 'positive' = 'positive'): number | undefined {
    const value = this.#take(key);
    if (value === undefined) return undefined;
    const words = `a duration such as ${key} = "10s" or "1m30s", or a whole number of seconds`;
    let ms: number | undefined;
    if (typeof value === 'string') ms = wholeMilliseconds(value);
    else if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) ms = value * 1000;
    if (ms === undefined) return this.#expected(key, words, value);
    if (ms === 0 && least === 'positive') return this.error(key, `${key} is 0: expected ${words}`);
    if (ms > MAX_DURATION_MS) return this.error(key, `${key} is longer than the maximum of 24h`);
    return ms;
  }

  integer(key: string, least: number, most: number): number | undefined {
    const value = this.#take(key);
    if (value === undefined) return undefined;
    // The parser wraps integers beyond 64 bits, so the message quotes the original text.
    if (typeof value === 'bigint' || (typeof value === 'number' && Number.isInteger(value))) {
      if (typeof value === 'number' && value >= least && value <= most) return value;
      const written = this.#positions.raw(this.#pathOf(key)) || String(value);
      return this.error(key, `${key} is ${written}: expected a number from ${least} to ${most}`);
    }
    return this.#expected(key, `a whole number from ${least} to ${most}, without quotes`, value);
  }

  boolean(key: string): boolean | undefined {
    const value = this.#take(key);
    if (value === undefined || typeof value === 'boolean') return value;
    return this.#expected(key, 'true or false, without quotes', value);
  }

  choice<T extends string>(key: string, choices: readonly T[]): T | undefined {
    const value = this.#take(key);
    if (value === undefined) return undefined;
    const found = choices.find((choice) => choice === value);
    return found ?? this.#expected(key, choices.map((choice) => `"${choice}"`).join(' or '), value);
  }

  /** The name of a signal that a process can handle, with or without SIG. */
  signal(key: string): NodeJS.Signals | undefined {
    const text = this.name(key);
    if (text === undefined) return undefined;
    const name = text.toUpperCase().startsWith('SIG') ? text.toUpperCase() : `SIG${text.toUpperCase()}`;
    if (name === 'SIGKILL' || name === 'SIGSTOP') {
      return this.error(
        key,
        `${key} = ${JSON.stringify(text)} can't be handled by any command: use another signal`,
      );
    }
    return (
      Object.keys(constants.signals).find((known): known is NodeJS.Signals => known === name) ??
      this.error(key, `${key} = ${JSON.stringify(text)} is not a signal: expected a name such as "SIGHUP"`)
    );
  }

  /**
   * Permission bits, in any notation of Go for integers: usually octal. Text without a leading 0 is also read as octal,
   * with a warning. An empty text is the same as none.
   */
  mode(key: string): number | undefined {
    const value = this.#take(key);
    if (value === undefined || value === '') return undefined;
    if (typeof value === 'string') {
      if (/^[1-7][0-7]{0,3}$/.test(value))
        this.warning(key, `${key} = "${value}" is read as octal: write ${key} = "0${value}"`);
      const text = value.toLowerCase().replaceAll('_', '');
      if (/^(?:0o?[0-7]+|0|[1-7][0-7]{0,3})$/.test(text))
        return Number.parseInt(text.replace('o', ''), 8) & 0o7777;
      if (/^0(?:x[\da-f]+|b[01]+)$/.test(text)) return Number(text) & 0o7777;
    }
    if (typeof value === 'string') return this.#expected(key, `octal text such as ${key} = "0644"`, value);
    const digits = /^(?:0o)?([0-7]{3,4})$/.exec(this.#positions.raw(this.#pathOf(key)))?.[1];
    return this.error(
      key,
      `${key} must be octal text: write ${key} = "${digits?.padStart(4, '0') ?? '0644'}"`,
    );
  }

  /** The keys of the table, as written. */
  get keys(): readonly string[] {
    return Object.keys(this.#table);
  }

  isTable(key: string): boolean {
    return isTable(this.#table[this.#nameOf(key)]);
  }

  /** Returns a nested table. */
  table(key: string, example: string): Fields | undefined {
    const value = this.#take(key);
    if (value === undefined) return undefined;
    if (!isTable(value)) return this.#expected(key, `a table such as ${key} = ${example}`, value);
    return this.#nested(value, this.#pathOf(key));
  }

  /** Returns the tables of a `[[key]]` array. */
  tables(key: string): readonly Fields[] {
    const value = this.#take(key);
    if (value === undefined) return [];
    if (!Array.isArray(value) || !value.every(isTable)) {
      this.error(key, `${key} must be a list of tables: write [[${key}]]`);
      return [];
    }
    return value.map((table, at) => this.#nested(table, [...this.#pathOf(key), at]));
  }

  /** Reports every key that hasn't been read as an error. `elsewhere` may say where such a key belongs. */
  rejectUnknown(elsewhere?: (key: string) => string | undefined): void {
    for (const key of Object.keys(this.#table)) {
      if (this.#known.has(key) || this.#problems.length >= MAX_PROBLEMS) continue;
      const near = closestMatch(key, this.#known);
      const hint =
        elsewhere?.(key) ??
        (near === undefined ? `known keys are ${[...this.#known].join(', ')}` : `did you mean ${near}?`);
      const shown = JSON.stringify(key.slice(0, 64)).slice(1, -1);
      this.#tell(
        'error',
        this.#positions.key([...this.#path, key]) ?? this.#headerPlace(),
        `unknown key ${shown}: ${hint}`,
      );
    }
  }

  /** Reports an error at a key's value, or at the table's header if the key is missing. */
  error(key: string, message: string): undefined {
    this.#tell('error', this.#valuePlace(key), message);
    return undefined;
  }

  warning(key: string, message: string): void {
    this.#tell('warning', this.#valuePlace(key), message);
  }

  #take(key: string): unknown {
    return this.has(key) ? this.#table[this.#nameOf(key)] : undefined;
  }

  #nameOf(key: string): string {
    return Object.hasOwn(this.#table, key) ? key : (this.#written.get(key) ?? key);
  }

  #pathOf(key: string): KeyPath {
    return [...this.#path, this.#nameOf(key)];
  }

  #nested(table: TomlTable, path: KeyPath): Fields {
    return new Fields(table, path, this.#file, this.#positions, this.#problems);
  }

  #headerPlace(): TextPosition {
    return this.#positions.key(this.#path) ?? UNKNOWN;
  }

  #valuePlace(key: string): TextPosition {
    return this.#positions.value(this.#pathOf(key)) ?? this.#headerPlace();
  }

  /** Rejects NUL characters, which no path, key or argument can contain. */
  #noNul(key: string, value: string): string | undefined {
    return value.includes('\0') ? this.error(key, `${key} holds a NUL character: remove it`) : value;
  }

  #expected(key: string, words: string, value: unknown, index?: number): undefined {
    const place = index === undefined ? undefined : this.#positions.value([...this.#pathOf(key), index]);
    const what = index === undefined ? key : `${key}[${index}]`;
    this.#tell('error', place ?? this.#valuePlace(key), `${what} is ${kindOf(value)}: expected ${words}`);
    return undefined;
  }

  #tell(severity: 'error' | 'warning', place: TextPosition, message: string): void {
    if (this.#problems.length >= MAX_PROBLEMS) return;
    this.#problems.push({ severity, file: this.#file, line: place.line, column: place.column, message });
  }
}

const UNKNOWN: TextPosition = { line: 0, column: 0 };
/** Limit per file. */
const MAX_PROBLEMS = 50;
/** Node.js timers overflow after 24.8 days, and no command needs that long. */
const MAX_DURATION_MS = 24 * 3_600_000;

function isTable(value: unknown): value is TomlTable {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Date);
}

function kindOf(value: unknown): string {
  if (typeof value === 'string') {
    return value.length > 40 ? 'other text' : `the text ${JSON.stringify(value)}`;
  }
  if (Array.isArray(value)) return 'a list';
  if (value instanceof Date) return 'a date';
  if (typeof value === 'number' || typeof value === 'bigint' || typeof value === 'boolean')
    return String(value);
  return 'a table';
}

/** Rounds up, so that a positive duration never becomes 0. Returns undefined if the text is invalid or negative. */
function wholeMilliseconds(text: string): number | undefined {
  const ms = parseDuration(text);
  return ms === undefined || ms < 0 ? undefined : Math.ceil(ms);
}

export interface TomlDocument {
  readonly root: Fields;
  readonly table: TomlTable;
}

/** Parses a TOML file. Returns undefined if it can't be parsed; the reason is then added to `problems`. */
export function openDocument(bytes: Buffer, file: string, problems: Problem[]): TomlDocument | undefined {
  const fault = ({ line, column }: TextPosition, message: string): undefined => {
    problems.push({ severity: 'error', file, line, column, message });
    return undefined;
  };
  let text: string;
  try {
    text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    return fault(invalidUtf8Position(bytes), 'not UTF-8 text: save the file in that encoding');
  }
  // Not only a warning: the files that it defined would no longer be updated, and everything would look healthy.
  if (text.trim() === '') {
    return fault(
      { line: 1, column: 1 },
      'the file is empty, perhaps because the disk was full when it was saved: restore it, delete it, or write a comment into it to define nothing',
    );
  }
  const { table, error: syntax } = parseToml(text);
  if (syntax !== undefined) return fault(syntax, syntax.message);
  return { root: new Fields(table, [], file, new Positions(text), problems), table };
}
