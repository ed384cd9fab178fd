// The syntax of one file of nginx: see docs/decisions/0031-reading-the-configuration-of-nginx.md.

import type { Sliced } from '../../../lib/index.ts';
import { embeddedLanguage, luaTokens, nginxToken, nginxWord } from '../../../lib/syntax/index.ts';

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
  /** Also keeps the first `server` of a block or a file that isn't `down`, without its arguments. */
  readonly hasFirstServer?: boolean;
  /** Also keeps the directives with such an argument, and the names of the blocks of Lua. */
  readonly argument?: RegExp;
}

/** The directives that name a script, or another file that isn't included. */
export const REFERENCE = /^(?:\w+_file|alias|js_(?:import|include|preload_object)|perl_require)$/;
/** The directives that a change needs. */
const KEPT = new RegExp(
  `^(?:include|load_module|pid|access_log|error_log|user|worker_processes|http|stream|mail|upstream|listen|server_name|ssl_reject_handshake|\\w*ssl_\\w*certificate(?:_key)?|limit_(?:req|conn)_zone|\\w+_cache_path)$|${REFERENCE.source}`,
);
const MAX_DEPTH = 100;
const MAX_ARGS = 1_000_000;
const TOKENS_PER_SLICE = 1_000;

interface OpenBlock {
  readonly words: readonly string[];
  readonly directives: Directive[];
  /** See `Selection.hasValues`. */
  values?: Set<string | undefined>;
  /** See `Selection.hasFirstServer`. */
  hasServer?: boolean;
}

export function* parseFile(
  text: string,
  kept: Selection = { names: KEPT, hasFirstServer: true },
): Sliced<ParsedFile> {
  const tree = new TreeBuilder(kept);
  let words: string[] = [];
  let at: number | undefined = 0;
  for (let count = 1; at !== undefined; count++) {
    if (count % TOKENS_PER_SLICE === 0) yield;
    const token = nginxToken(text, at);
    const { kind } = token;
    if (kind === 'end') return tree.finish(words.length === 0);
    at = kind === 'invalid' || words.length > MAX_ARGS ? undefined : token.end;
    if (kind === '}') {
      if (words.length > 0 || !tree.close()) break;
    } else if (kind === ';' || kind === '{') {
      const language = kind === '{' ? embeddedLanguage(words[0] ?? '') : undefined;
      if (language === undefined) at = tree.add(words, kind === '{') ? at : undefined;
      else at = language === 'lua' ? yield* skipLua(text, token.end) : undefined;
      if (language !== undefined && kept.argument !== undefined) tree.add(words, false);
      words = [];
    } else if (kind !== 'comment' && at !== undefined) words.push(nginxWord(text, token));
  }
  return tree.finish(false);
}

/** Returns the offset after the brace that closes a block of Lua, or undefined if there is none. */
function* skipLua(text: string, start: number): Sliced<number | undefined> {
  let end: number | undefined;
  let count = 0;
  for (const token of luaTokens(text, start)) {
    if (++count % TOKENS_PER_SLICE === 0) yield;
    end = token.kind === 'invalid' ? undefined : token.end;
  }
  return end;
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
    else if (this.#isFirstServer(words)) this.#current.directives.push({ name, args: [] });
    return true;
  }

  #isFirstServer(words: readonly string[]): boolean {
    if (!this.#kept.hasFirstServer || this.#current.hasServer || words[0] !== 'server') return false;
    this.#current.hasServer = !words.includes('down', 2);
    return this.#current.hasServer;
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
