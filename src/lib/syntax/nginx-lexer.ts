// Splits nginx's configuration into tokens: see docs/decisions/0031-reading-the-configuration-of-nginx.md.

export interface NginxToken {
  /** `long string` occurs only in Lua. After an `invalid` token, the rest of the text can't be read. */
  readonly kind: 'word' | '"' | "'" | 'long string' | 'comment' | ';' | '{' | '}' | 'invalid' | 'end';
  readonly start: number;
  readonly end: number;
}

// nginx rejects a word of more than 4 KiB. Within a word, `#`, `}` and quotes are ordinary characters, and so is `{` after `$`.
const WORD = /(?:\\.|\$\{+|[^ \t\r\n;{\\]){1,4096}(?=[ \t\r\n;{])/sy;
const QUOTED = /(?:"(?:\\.|[^"\\]){0,4096}"|'(?:\\.|[^'\\]){0,4096}')(?=[ \t\r\n;{)])/sy;
const SPACE = /[ \t\r\n]*/y;
const ESCAPES: Readonly<Record<string, string>> = { t: '\t', r: '\r', n: '\n' };
/** A brace, the start of a long string or comment, a comment, a string, or a quote that isn't closed. */
const LUA_TOKEN =
  /[{}]|(?:--)?\[(=*)\[|--[^\n]*|"(?:\\.|[^"\\\n]){0,4096}"|'(?:\\.|[^'\\\n]){0,4096}'|["']/gs;

/** Returns the first token from the offset `at` on. */
export function nginxToken(text: string, at: number): NginxToken {
  const start = endOf(SPACE, text, at) ?? at;
  const char = text[start];
  if (char === undefined) return { kind: 'end', start, end: start };
  if (char === '#') return { kind: 'comment', start, end: text.indexOf('\n', start) + 1 || text.length };
  if (char === ';' || char === '{' || char === '}') return { kind: char, start, end: start + 1 };
  const kind = char === '"' || char === "'" ? char : 'word';
  const end = endOf(kind === 'word' ? WORD : QUOTED, text, start);
  return end === undefined ? { kind: 'invalid', start, end: text.length } : { kind, start, end };
}

/** Returns the text of a word without its quotes and escapes. */
export function nginxWord(text: string, { kind, start, end }: NginxToken): string {
  const word = kind === 'word' ? text.slice(start, end) : text.slice(start + 1, end - 1);
  return word.includes('\\')
    ? word.replace(/\\(["'\\trn])/g, (_all, char: string) => ESCAPES[char] ?? char)
    : word;
}

/** Returns the language of the program in this directive's block; undefined if the block has directives. */
export function embeddedLanguage(directive: string): string | undefined {
  return /_by_(\w+)_block$/.exec(directive)?.[1];
}

/** Yields the strings, comments and braces of a block of Lua. The last token closes the block, or is invalid. */
export function* luaTokens(text: string, from: number): Generator<NginxToken> {
  for (let depth = 1, end = from; depth > 0;) {
    LUA_TOKEN.lastIndex = end;
    const match = LUA_TOKEN.exec(text);
    const [token = '', level] = match ?? [];
    const start = match?.index ?? end;
    const close = level === undefined ? 0 : text.indexOf(`]${level}]`, LUA_TOKEN.lastIndex);
    if (/^["']?$/.test(token) || close < 0) return yield { kind: 'invalid', start, end: text.length };
    end = level === undefined ? LUA_TOKEN.lastIndex : close + level.length + 2;
    depth += Number(token === '{') - Number(token === '}');
    const kind = token[0] === '-' ? 'comment' : (token[0] as '"' | "'" | '{' | '}');
    yield { kind: level === undefined ? kind : 'long string', start, end };
  }
}

function endOf(pattern: RegExp, text: string, start: number): number | undefined {
  pattern.lastIndex = start;
  return pattern.test(text) ? pattern.lastIndex : undefined;
}
