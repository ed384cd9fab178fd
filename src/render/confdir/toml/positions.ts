import type * as TomlParser from 'toml-eslint-parser';
import { loadPackage } from '../../../lib/index.ts';
import type { TextPosition } from '../../../lib/text/index.ts';

/** The keys and array indexes that lead from the root table to a value. */
export type KeyPath = readonly (string | number)[];

/** Positions of deeper values aren't recorded; no known key nests that deep. */
const MAX_DEPTH = 16;
/** How often a text is parsed, each time with one more invalid line replaced, before its positions count as unknown. */
const MAX_PARSE_ATTEMPTS = 5;

/**
 * The positions of the keys and values in a TOML text. @iarna/toml, which reads the values, reports positions only for
 * syntax errors, so they come from toml-eslint-parser. That package is loaded at the first lookup: a valid
 * configuration needs none. A lookup never throws, and returns undefined if the position is unknown.
 */
export class Positions {
  readonly #text: string;
  #index: PositionIndex | undefined;

  constructor(text: string) {
    this.#text = text;
  }

  /** Returns the position of a key, a table's header or an array element. */
  key(path: KeyPath): TextPosition | undefined {
    return this.#load().keys.get(pathId(path));
  }

  /** Returns the position of a value, or that of its header if it is a table. */
  value(path: KeyPath): TextPosition | undefined {
    return this.#load().values.get(pathId(path)) ?? this.key(path);
  }

  /** Returns a number or boolean as it is written, because parsing loses details such as the `0o` in `0o644`. */
  raw(path: KeyPath): string {
    const start = this.#load().values.get(pathId(path));
    if (start === undefined) return '';
    const line = this.#text.split('\n')[start.line - 1] ?? '';
    return /^[^\s,\]}#]{0,64}/.exec(line.slice(start.column - 1))?.[0] ?? '';
  }

  #load(): PositionIndex {
    this.#index ??= new PositionIndex(parseLeniently(this.#text));
    return this.#index;
  }
}

/**
 * Returns the top-level statements of a text. @iarna/toml accepts a few things that toml-eslint-parser rejects, such as
 * the date 1979-02-30. The value on such a line is replaced by 0 or, if that doesn't help, the line is emptied, so that
 * all other lines keep their positions.
 */
function parseLeniently(text: string): TomlParser.AST.TOMLTopLevelTable['body'] {
  const { ParseError, parseTOML } = loadPackage('toml-eslint-parser');
  const lines = text.split('\n');
  for (let attempt = 0; attempt < MAX_PARSE_ATTEMPTS; attempt++) {
    try {
      return parseTOML(lines.join('\n'), { tomlVersion: '1.1' }).body[0].body;
    } catch (error) {
      if (!(error instanceof ParseError)) break;
      const line = lines[error.lineNumber - 1] ?? '';
      const withoutValue = line.replace(/(=[ \t]*).*/s, (_match, equals: string) => `${equals}0`);
      lines[error.lineNumber - 1] = withoutValue === line ? '' : withoutValue;
    }
  }
  return [];
}

/** Where the keys and values of a syntax tree start, by {@link pathId}. */
class PositionIndex {
  readonly keys = new Map<string, TextPosition>();
  readonly values = new Map<string, TextPosition>();

  constructor(statements: TomlParser.AST.TOMLTopLevelTable['body']) {
    for (const statement of statements) {
      if (statement.type === 'TOMLKeyValue') this.#addPair([], statement);
      else {
        this.#addKey(statement.resolvedKey, statement);
        for (const pair of statement.body) this.#addPair(statement.resolvedKey, pair);
      }
    }
  }

  #addPair(table: KeyPath, { key, value }: TomlParser.AST.TOMLKeyValue): void {
    const path = [...table, ...key.keys.map((part) => (part.type === 'TOMLBare' ? part.name : part.value))];
    this.#addKey(path, key);
    this.#addValue(path, value);
  }

  #addKey(path: KeyPath, node: TomlParser.AST.TOMLNode): void {
    if (path.length > MAX_DEPTH) return;
    // A dotted key defines its parent tables implicitly, where they first appear.
    for (let length = 1; length < path.length; length++) {
      const parent = pathId(path.slice(0, length));
      if (!this.keys.has(parent)) this.keys.set(parent, startOf(node));
    }
    this.keys.set(pathId(path), startOf(node));
  }

  #addValue(path: KeyPath, node: TomlParser.AST.TOMLContentNode): void {
    if (path.length > MAX_DEPTH) return;
    this.values.set(pathId(path), startOf(node));
    if (node.type === 'TOMLInlineTable') for (const pair of node.body) this.#addPair(path, pair);
    if (node.type !== 'TOMLArray') return;
    for (const [index, element] of node.elements.entries()) {
      this.#addKey([...path, index], element);
      this.#addValue([...path, index], element);
    }
  }
}

function pathId(path: KeyPath): string {
  return JSON.stringify(path);
}

/** The parser counts lines from 1, but columns from 0. */
function startOf({ loc: { start } }: TomlParser.AST.TOMLNode): TextPosition {
  return { line: start.line, column: start.column + 1 };
}
