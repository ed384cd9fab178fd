import type { ErrorPosition } from '../../../../lib/index.ts';
import { byteLength, truncated } from '../../../../lib/text/index.ts';
import type { CompileOptions } from '../../../template-engine.ts';
import { tokenize } from './lexer.ts';
import { formatToken, type Token, type TokenType } from './tokens.ts';

/** A template file: its name in errors, and its text. */
export interface TemplateSource extends Syntax {
  readonly name: string;
  readonly text: string;
}

/** What a template shares with the files that it includes. */
export type Syntax = Pick<CompileOptions, 'delimiters' | 'functions'>;

/** Maximum nesting of blocks and parentheses, which is safe for the call stack during both parsing and rendering. */
export const MAX_NESTING = 400;

/** A syntax error, with Go's message, the file name and the line. */
export class ParseError extends Error {
  override readonly name = 'ParseError';
  readonly position: ErrorPosition;

  constructor(file: string, line: number, message: string) {
    super(`template: ${file}:${line}: ${message}`);
    this.position = { file, line, column: 0 };
  }
}

/** Maximum length of an error message. */
const MAX_SHOWN_LENGTH = 8192;

/** Returns the line of an offset, starting at 1; 0 for a token after the end. */
export function lineAt(text: string, offset: number): number {
  if (offset < 0) return 0;
  let line = 1;
  for (
    let newline = text.indexOf('\n');
    newline >= 0 && newline < offset;
    newline = text.indexOf('\n', newline + 1)
  )
    line++;
  return line;
}

/** As in Go, the column counts bytes, starting at 0. */
export function goPosition(text: string, offset: number): { readonly line: number; readonly column: number } {
  const before = text.slice(0, offset);
  return { line: lineAt(text, offset), column: byteLength(before.slice(before.lastIndexOf('\n') + 1)) };
}

const AFTER_END: Token = { type: 'error', offset: -1, value: '' };

/** The tokens of one file, with up to three tokens of lookahead. */
export class TokenStream {
  readonly source: TemplateSource;
  /** Start of the current action; -1 outside of an action. */
  actionOffset = -1;
  readonly #lexer: Iterator<Token, undefined>;
  /** Tokens that were put back; the next one is last. */
  readonly #pending: Token[] = [];
  /** The token that was read last. As in Go, errors name its line even if the token was put back. */
  #lastRead = AFTER_END;

  constructor(source: TemplateSource) {
    this.source = source;
    this.#lexer = tokenize(source.text, source.delimiters);
  }

  next(): Token {
    const pending = this.#pending.pop();
    if (pending !== undefined) return pending;
    this.#lastRead = this.#lexer.next().value ?? AFTER_END;
    return this.#lastRead;
  }

  peek(): Token {
    const token = this.next();
    this.#pending.push(token);
    return token;
  }

  nextNonSpace(): Token {
    let token = this.next();
    while (token.type === 'space') token = this.next();
    return token;
  }

  peekNonSpace(): Token {
    const token = this.nextNonSpace();
    this.#pending.push(token);
    return token;
  }

  /** Skips spaces, and consumes the next token if it has this type. Returns whether it did. */
  accept(type: TokenType): boolean {
    const isNext = this.peekNonSpace().type === type;
    if (isNext) this.next();
    return isNext;
  }

  /** Puts tokens back, so that the first of them is read next. */
  pushBack(...tokens: readonly Token[]): void {
    this.#pending.push(...tokens.toReversed());
  }

  expect(types: readonly TokenType[], context: string): Token {
    const token = this.nextNonSpace();
    if (!types.includes(token.type)) this.unexpected(token, context);
    return token;
  }

  unexpected(token: Token, context: string): never {
    if (token.type !== 'error') this.fail(`unexpected ${formatToken(token)} in ${context}`);
    const { name, text } = this.source;
    const startLine = lineAt(text, this.actionOffset);
    let extra = '';
    if (this.actionOffset >= 0 && startLine !== lineAt(text, token.offset)) {
      extra = `${token.value.endsWith(' action') ? '' : ' in action'} started at ${name}:${startLine}`;
    }
    this.fail(token.value + extra);
  }

  fail(message: string): never {
    const { name, text } = this.source;
    throw new ParseError(name, lineAt(text, this.#lastRead.offset), truncated(message, MAX_SHOWN_LENGTH));
  }
}
