// The syntax of one file of nginx: see docs/decisions/0031-reading-the-configuration-of-nginx.md.
import type { Sliced } from '../../../../lib/index.js';

export interface Directive {
  readonly name: string;
  /** Without quotes and escapes. */
  readonly args: readonly string[];
  /** Undefined if the directive ends with a semicolon. */
  readonly block?: readonly Directive[] | undefined;
}

export interface ParsedFile {
  /** Those that were wanted, and the blocks around them. */
  readonly directives: readonly Directive[];
  /** False if the parser has stopped at something that it doesn't understand. `directives` then ends there. */
  readonly isComplete: boolean;
}

/** The directives that a reader wants. The others are dropped, so that a large configuration takes little memory. */
export interface Selection {
  readonly names: RegExp;
  /** Also keeps the first directive of a block with each first argument, and so all the values of a `map`. */
  readonly hasValues?: boolean;
  /** Also keeps the directives with such an argument, and the names of the blocks of Lua. */
  readonly argument?: RegExp;
}

/** The directives that name a script, or another file that isn't included. */
export const REFERENCE = /^(?:\w+_file|alias|js_(?:import|include|preload_object)|perl_require)$/;
/** The directives that a change needs. */
const KEPT = new RegExp(
  `^(?:include|load_module|pid|access_log|error_log|user|worker_processes|http|stream|mail|upstream|listen|server_name|\\w*ssl_\\w*certificate(?:_key)?|limit_(?:req|conn)_zone|\\w+_cache_path)$|${REFERENCE.source}`,
);
/** Such a block contains a program. */
const FOREIGN_BLOCK = /_by_(\w+)_block$/;
const MAX_DEPTH = 100;
const MAX_ARGS = 1_000_000;
const TOKENS_PER_SLICE = 1_000;

// nginx rejects a word of more than 4 KiB. Within a word, `#`, `}` and quotes are ordinary characters, and so is `{` after `$`.
const WORD = /(?:\\.|\$\{+|[^ \t\r\n;{\\]){1,4096}(?=[ \t\r\n;{])/sy;
const QUOTED = /(?:"(?:\\.|[^"\\]){0,4096}"|'(?:\\.|[^'\\]){0,4096}')(?=[ \t\r\n;{)])/sy;
const SPACE = /[ \t\r\n]*/y;
const ESCAPES: Readonly<Record<string, string>> = { t: '\t', r: '\r', n: '\n' };
/** A brace, the start of a long string or comment, a comment, a string, or a quote that isn't closed. */
const LUA_TOKEN =
  /[{}]|(?:--)?\[(=*)\[|--[^\n]*|"(?:\\.|[^"\\\n]){0,4096}"|'(?:\\.|[^'\\\n]){0,4096}'|["']/gs;

interface OpenBlock {
  readonly words: readonly string[];
  readonly directives: Directive[];
  /** See `Selection.hasValues`. */
  values?: Set<string | undefined>;
}

export function* parseFile(text: string, kept: Selection = { names: KEPT }): Sliced<ParsedFile> {
  const tree = new TreeBuilder(kept);
  let words: string[] = [];
  let at: number | undefined = 0;
  for (let count = 1; at !== undefined; count++) {
    if (count % TOKENS_PER_SLICE === 0) yield;
    const start: number = endOf(SPACE, text, at) ?? at;
    const char = text[start];
    if (char === undefined) return tree.finish(words.length === 0);
    if (char === '#') at = text.indexOf('\n', start) + 1 || text.length;
    else if (char === '}') at = words.length === 0 && tree.close() ? start + 1 : undefined;
    else if (char === ';' || char === '{') {
      const language = char === '{' ? FOREIGN_BLOCK.exec(words[0] ?? '')?.[1] : undefined;
      if (language === undefined) at = tree.add(words, char === '{') ? start + 1 : undefined;
      else at = language === 'lua' ? yield* skipLua(text, start + 1) : undefined;
      if (language !== undefined && kept.argument !== undefined) tree.add(words, false);
      words = [];
    } else at = readWord(text, start, words);
  }
  return tree.finish(false);
}

/** Appends a word to `words`. Returns the offset after it, or undefined if it is invalid. */
function readWord(text: string, start: number, words: string[]): number | undefined {
  const quote = text[start] === '"' || text[start] === "'" ? 1 : 0;
  const end = endOf(quote === 1 ? QUOTED : WORD, text, start);
  if (end === undefined || words.length > MAX_ARGS) return undefined;
  const word = text.slice(start + quote, end - quote);
  words.push(
    word.includes('\\')
      ? word.replace(/\\(["'\\trn])/g, (_all, char: string) => ESCAPES[char] ?? char)
      : word,
  );
  return end;
}

/** Returns the offset after the brace that closes a block of Lua, or undefined if there is none. */
function* skipLua(text: string, start: number): Sliced<number | undefined> {
  let at = start;
  for (let depth = 1, count = 1; depth > 0; count++) {
    if (count % TOKENS_PER_SLICE === 0) yield;
    LUA_TOKEN.lastIndex = at;
    const [token, level] = LUA_TOKEN.exec(text) ?? [];
    if (token === undefined || token === '"' || token === "'") return undefined;
    at = LUA_TOKEN.lastIndex;
    if (token === '{') depth++;
    else if (token === '}') depth--;
    else if (level !== undefined) at = text.indexOf(`]${level}]`, at);
    if (at < 0) return undefined;
  }
  return at;
}

function endOf(pattern: RegExp, text: string, start: number): number | undefined {
  pattern.lastIndex = start;
  return pattern.test(text) ? pattern.lastIndex : undefined;
}

/** `add` and `close` return false for a syntax error. */
class TreeBuilder {
  readonly #outer: OpenBlock[] = [];
  #current: OpenBlock = { words: [], directives: [] };
  readonly #kept: Selection;

  constructor(kept: Selection) {
    this.#kept = kept;
  }

  add(words: readonly string[], opensBlock: boolean): boolean {
    const [name] = words;
    if (name === undefined || this.#outer.length >= MAX_DEPTH) return false;
    if (opensBlock) {
      this.#outer.push(this.#current);
      this.#current = { words, directives: [] };
    } else if (this.#isWanted(words) || this.#isNewValue(words[1]))
      this.#current.directives.push({ name, args: words.slice(1) });
    return true;
  }

  #isWanted(words: readonly string[]): boolean {
    const { names, argument } = this.#kept;
    return (
      names.test(words[0] ?? '') ||
      (argument !== undefined && words.some((word, at) => at > 0 && argument.test(word)))
    );
  }

  #isNewValue(value: string | undefined): boolean {
    if (this.#kept.hasValues !== true) return false;
    this.#current.values ??= new Set();
    const { values } = this.#current;
    const isNew = !values.has(value);
    values.add(value);
    return isNew;
  }

  close(): boolean {
    const parent = this.#outer.pop();
    if (parent === undefined) return false;
    const { words, directives: block } = this.#current;
    const [name = '', ...args] = words;
    if (block.length > 0 || name === 'server' || this.#isWanted(words))
      parent.directives.push({ name, args, block });
    this.#current = parent;
    return true;
  }

  finish(isAtEnd: boolean): ParsedFile {
    const isComplete = isAtEnd && this.#outer.length === 0;
    while (this.#outer.length > 0) this.close();
    return { directives: this.#current.directives, isComplete };
  }
}
