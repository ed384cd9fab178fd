import { constants } from 'node:os';
import { parseDuration } from '../../../lib/index.ts';
import type { CommandSpec } from '../../../lib/subprocess/index.ts';
import { closestMatch, decodeText, NotUtf8Error, type TextPosition } from '../../../lib/text/index.ts';
import type { ConfigProblem, Position } from '../problem.ts';
import { withoutConfdSyntax } from './confd-syntax.ts';
import { parseToml, type TomlTable } from './parse.ts';
import { type KeyPath, Positions } from './positions.ts';

const UNKNOWN_POSITION: TextPosition = { line: 0, column: 0 };
/** Further problems of the same file aren't reported. */
const MAX_PROBLEMS = 50;
/** Node.js timers overflow after 24.8 days, and no command needs that long. */
export const MAX_DURATION_MS = 24 * 3_600_000;

interface TomlDocument {
  readonly root: Fields;
  readonly table: TomlTable;
}

/** Parses a TOML file. Returns undefined if it can't be parsed; the reason is then added to `problems`. */
export function openDocument(
  bytes: Buffer,
  file: string,
  problems: ConfigProblem[],
): TomlDocument | undefined {
  const fail = ({ line, column }: TextPosition, message: string): undefined => {
    problems.push({ severity: 'error', file, line, column, message });
    return undefined;
  };
  let text: string;
  try {
    text = decodeText(withoutConfdSyntax(bytes), file);
  } catch (error) {
    if (error instanceof NotUtf8Error) return fail(error.position, NotUtf8Error.reason);
    throw error;
  }
  // This is an error, because with a warning the files that it used to define would silently stop being updated.
  if (text.trim() === '') {
    return fail(
      { line: 1, column: 1 },
      'the file is empty, perhaps because the disk was full when it was saved: restore it, delete it, or write a comment into it to define nothing',
    );
  }
  const { table, error: syntax } = parseToml(text);
  if (syntax !== undefined) return fail(syntax, syntax.message);
  return { root: new Fields(table, [], file, new Positions(text), problems), table };
}

/**
 * Typed access to the keys of one table. An invalid value is reported as a {@link ConfigProblem} that says what was expected,
 * and is returned as undefined, as is a missing key. settings/value-types.ts has the JSON Schema of each type.
 */
export class Fields {
  readonly #table: TomlTable;
  readonly #path: KeyPath;
  readonly #file: string;
  readonly #positions: Positions;
  readonly #problems: ConfigProblem[];
  /** The keys as written, by their names in lower case: confd doesn't distinguish `Keys` from `keys`. */
  readonly #written: ReadonlyMap<string, string>;
  readonly #known = new Set<string>();

  constructor(
    table: TomlTable,
    path: KeyPath,
    file: string,
    positions: Positions,
    problems: ConfigProblem[],
  ) {
    this.#table = table;
    this.#path = path;
    this.#file = file;
    this.#positions = positions;
    this.#problems = problems;
    this.#written = new Map(Object.keys(table).map((key) => [key.toLowerCase(), key]));
  }

  /**
   * The position of the table's header. Its line and column are looked up only when they are read, because that loads
   * a second parser.
   */
  get position(): Position {
    const header = (): TextPosition => this.#headerPosition();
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
    const written = this.#writtenKey(key);
    this.#known.add(written);
    return Object.hasOwn(this.#table, written);
  }

  /** Reports a key that is missing, with an example of what to write. */
  require(key: string, example: string): void {
    if (!this.has(key)) this.error(key, `${key} is missing: write ${example}`);
  }

  string(key: string): string | undefined {
    const value = this.#get(key);
    if (value === undefined) return undefined;
    if (typeof value !== 'string') return this.#expected(key, `text in quotes, such as ${key} = "…"`, value);
    return this.#rejectNul(key, value);
  }

  nonEmptyString(key: string): string | undefined {
    const value = this.string(key);
    if (value === '') return this.error(key, `${key} is empty: leave it out, or write a value`);
    return value;
  }

  strings(key: string, example = '["/a", "/b"]'): readonly string[] | undefined {
    const value = this.#get(key);
    if (value === undefined) return undefined;
    if (!Array.isArray(value)) {
      return this.#expected(key, `a list of strings, such as ${key} = ${example}`, value);
    }
    for (const [index, item] of value.entries()) {
      if (typeof item !== 'string') return this.#expected(key, 'text in quotes', item, index);
    }
    return value.every((item) => this.#rejectNul(key, item) !== undefined) ? value : undefined;
  }

  /** A shell command or a list of words. With `unset`, an empty text counts as a missing key, as in confd. */
  command(key: string, ifEmpty: 'reject' | 'unset' = 'reject'): CommandSpec | undefined {
    const value = this.#get(key);
    if (value === undefined) return undefined;
    if (typeof value === 'string') {
      if (value.trim() === '') {
        if (ifEmpty === 'unset') return undefined;
        return this.error(key, `${key} is empty: write a command`);
      }
      return this.#rejectNul(key, value);
    }
    const expectation = `a command in quotes (for /bin/sh) or a list of words, such as ${key} = ["nginx", "-t"]`;
    if (!Array.isArray(value)) return this.#expected(key, expectation, value);
    if (value.every((word) => typeof word === 'string') && (value[0] ?? '') === '')
      return this.error(key, `${key} names no program: expected ${expectation}`);
    return this.strings(key);
  }

  /** A duration in milliseconds, given as a Go duration or a whole number of seconds. */
  duration(key: string, minimum: 'zero' | 'positive' = 'positive'): number | undefined {
    const value = this.#get(key);
    if (value === undefined) return undefined;
    const expectation = `a duration such as ${key} = "10s" or "1m30s", or a whole number of seconds`;
    let ms: number | undefined;
    if (typeof value === 'string') ms = wholeMilliseconds(value);
    else if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) ms = value * 1000;
    if (ms === undefined) return this.#expected(key, expectation, value);
    if (ms === 0 && minimum === 'positive') return this.error(key, `${key} is 0: expected ${expectation}`);
    if (ms > MAX_DURATION_MS) return this.error(key, `${key} is longer than the maximum of 24h`);
    return ms;
  }

  integer(key: string, min: number, max: number): number | undefined {
    const value = this.#get(key);
    if (value === undefined) return undefined;
    // The parser wraps integers beyond 64 bits, so the message quotes the original text.
    if (typeof value === 'bigint' || (typeof value === 'number' && Number.isInteger(value))) {
      if (typeof value === 'number' && value >= min && value <= max) return value;
      const written = this.#positions.raw(this.#keyPath(key)) || String(value);
      return this.error(key, `${key} is ${written}: expected a number from ${min} to ${max}`);
    }
    return this.#expected(key, `a whole number from ${min} to ${max}, without quotes`, value);
  }

  boolean(key: string): boolean | undefined {
    const value = this.#get(key);
    if (value === undefined || typeof value === 'boolean') return value;
    return this.#expected(key, 'true or false, without quotes', value);
  }

  choice<T extends string>(key: string, choices: readonly T[]): T | undefined {
    const value = this.#get(key);
    if (value === undefined) return undefined;
    const found = choices.find((choice) => choice === value);
    return found ?? this.#expected(key, choices.map((choice) => `"${choice}"`).join(' or '), value);
  }

  /** The name of a signal that a process can handle, with or without SIG. */
  signal(key: string): NodeJS.Signals | undefined {
    const text = this.nonEmptyString(key);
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
   * Permission bits, in any of Go's integer notations, usually octal. Text without a leading 0 is also read as octal,
   * with a warning. An empty text counts as a missing key.
   */
  mode(key: string): number | undefined {
    const value = this.#get(key);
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
    const digits = /^(?:0o)?([0-7]{3,4})$/.exec(this.#positions.raw(this.#keyPath(key)))?.[1];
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
    return isTable(this.#table[this.#writtenKey(key)]);
  }

  isList(key: string): boolean {
    return Array.isArray(this.#table[key]);
  }

  isBoolean(key: string): boolean {
    return typeof this.#get(key) === 'boolean';
  }

  /** Returns a nested table. */
  table(key: string, example: string): Fields | undefined {
    const value = this.#get(key);
    if (value === undefined) return undefined;
    if (!isTable(value)) return this.#expected(key, `a table such as ${key} = ${example}`, value);
    return this.#nested(value, this.#keyPath(key));
  }

  /** Returns the tables of a `[[key]]` array. */
  tables(key: string): readonly Fields[] {
    const value = this.#get(key);
    if (value === undefined) return [];
    if (!Array.isArray(value) || !value.every(isTable)) {
      this.error(key, `${key} must be a list of tables: write [[${key}]]`);
      return [];
    }
    return value.map((table, index) => this.#nested(table, [...this.#keyPath(key), index]));
  }

  /** Reports every key that hasn't been read as an error. `misplacedHint` may say where such a key belongs. */
  rejectUnknown(misplacedHint?: (key: string) => string | undefined): void {
    for (const key of Object.keys(this.#table)) {
      if (this.#known.has(key) || this.#problems.length >= MAX_PROBLEMS) continue;
      const closest = closestKey(key, this.#known);
      const hint =
        misplacedHint?.(key) ??
        (closest === undefined
          ? `known keys are ${[...this.#known].join(', ')}`
          : `did you mean ${closest}?`);
      const shown = JSON.stringify(key.slice(0, 64)).slice(1, -1);
      this.#report(
        'error',
        this.#positions.key([...this.#path, key]) ?? this.#headerPosition(),
        `unknown key ${shown}: ${hint}`,
      );
    }
  }

  /** Reports an error at a key's value, or at the table's header if the key is missing. */
  error(key: string, message: string): undefined {
    this.#report('error', this.#valuePosition(key), message);
    return undefined;
  }

  warning(key: string, message: string): void {
    this.#report('warning', this.#valuePosition(key), message);
  }

  #get(key: string): unknown {
    return this.has(key) ? this.#table[this.#writtenKey(key)] : undefined;
  }

  #writtenKey(key: string): string {
    return Object.hasOwn(this.#table, key) ? key : (this.#written.get(key) ?? key);
  }

  #keyPath(key: string): KeyPath {
    return [...this.#path, this.#writtenKey(key)];
  }

  #nested(table: TomlTable, path: KeyPath): Fields {
    return new Fields(table, path, this.#file, this.#positions, this.#problems);
  }

  #headerPosition(): TextPosition {
    return this.#positions.key(this.#path) ?? UNKNOWN_POSITION;
  }

  #valuePosition(key: string): TextPosition {
    return this.#positions.value(this.#keyPath(key)) ?? this.#headerPosition();
  }

  /** Rejects NUL characters, which no path, key or argument can contain. */
  #rejectNul(key: string, value: string): string | undefined {
    return value.includes('\0') ? this.error(key, `${key} contains a NUL character: remove it`) : value;
  }

  #expected(key: string, expectation: string, value: unknown, index?: number): undefined {
    const position = index === undefined ? undefined : this.#positions.value([...this.#keyPath(key), index]);
    const label = index === undefined ? key : `${key}[${index}]`;
    this.#report(
      'error',
      position ?? this.#valuePosition(key),
      `${label} is ${describeValue(value)}: expected ${expectation}`,
    );
    return undefined;
  }

  #report(severity: 'error' | 'warning', { line, column }: TextPosition, message: string): void {
    if (this.#problems.length >= MAX_PROBLEMS) return;
    this.#problems.push({ severity, file: this.#file, line, column, message });
  }
}

function isTable(value: unknown): value is TomlTable {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Date);
}

function describeValue(value: unknown): string {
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

/**
 * Returns the known key that was probably meant. Besides misspellings, it finds a key whose words are abbreviated
 * differently or that has more words: `reload_cmd` for `reload_command` or `reload`, and `src` for `source`.
 */
function closestKey(key: string, known: ReadonlySet<string>): string | undefined {
  const words = key.split(/[_-]|(?<=[a-z])(?=[A-Z])/).map((word) => word.toLowerCase());
  const [shortest] = [...known]
    .filter((candidate) => {
      const others = candidate.split('_');
      return words.every((word, index) => isSameWord(word, others[index] ?? ''));
    })
    .sort((a, b) => a.length - b.length);
  return closestMatch(key, known) ?? shortest;
}

function isSameWord(a: string, b: string): boolean {
  return a === b || abbreviates(a, b) || abbreviates(b, a);
}

/** Whether `short` has three or more of the letters of `long` in their order, beginning with the first. */
function abbreviates(short: string, long: string): boolean {
  if (short.length < 3 || short[0] !== long[0]) return false;
  let matched = 0;
  for (const letter of long) if (letter === short[matched]) matched++;
  return matched === short.length;
}
