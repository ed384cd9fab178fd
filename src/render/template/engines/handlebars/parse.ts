import { createRequire } from 'node:module';
import { type ConfetdError, messageOf } from '../../../../lib/index.js';
import { positionAt } from '../../../../lib/text/index.js';
import { failure } from './sites.js';

/**
 * Parses a template without whitespace control, which is applied during compilation. Throws a `template` error with its
 * position.
 */
export function parseHandlebars(source: string, file: string): hbs.AST.Program {
  const deep = tooDeep(source);
  if (deep !== undefined)
    throw failure({ file, ...positionAt(source, deep), text: '' }, 'the template is too deeply nested');
  try {
    return Handlebars.parseWithoutProcessing(source);
  } catch (error) {
    throw explained(error, source, file);
  }
}

/** State of Handlebars' generated parser where it stopped; its error messages only contain the line. */
interface Stopped {
  readonly Parser: {
    readonly lexer: { readonly yylloc?: { readonly first_line: number; readonly first_column: number } };
  };
}

function explained(error: unknown, source: string, file: string): ConfetdError {
  const message = messageOf(error);
  const failAt = (line: number, column: number, what: string) =>
    failure({ file, line, column, text: '' }, what, error);
  if (error instanceof RangeError) return failAt(1, 1, 'the template is too deeply nested');
  const mismatch = /^(.+) doesn't match (.+) - (\d+):(\d+)$/.exec(message);
  if (mismatch !== null) {
    const [, open = '', close = '', line = '1', column = '0'] = mismatch;
    const what = `{{#${open}}} is closed by {{/${close}}}: write {{/${open}}}`;
    return failAt(Number(line), Number(column) + 1, what);
  }
  const path = /^(Invalid path: .+) - (\d+):(\d+)$/.exec(message);
  if (path !== null) {
    const [, what = '', line = '1', column = '0'] = path;
    return failAt(Number(line), Number(column) + 1, what);
  }
  const at = (Handlebars as unknown as Stopped).Parser.lexer.yylloc;
  const line = Number(/on line (\d+)/.exec(message)?.[1] ?? at?.first_line ?? 1);
  const column = (at?.first_column ?? 0) + 1;
  return failAt(line, column, hint(message, source, line, column));
}

function hint(message: string, source: string, line: number, column: number): string {
  const got = /got '(\w+)'$/.exec(message)?.[1];
  const rest = source.split('\n')[line - 1]?.slice(Math.max(column - 1, 0)) ?? '';
  const before = source.split('\n')[line - 1]?.slice(0, Math.max(column - 1, 0)) ?? '';
  if (got === 'CLOSE_UNESCAPED') {
    const value = /\{\{([^{}]*)$/.exec(before)?.[1]?.trim() ?? 'x';
    return `}}} where }} was expected: for a brace after a value write {{${value}~}} }`;
  }
  if (got === 'CLOSE' && /\{\{\{[^{}]*$/.test(before)) return '{{{ must be closed by }}}';
  if (got === 'EOF') {
    const open = unclosed(source);
    return open === undefined ? 'the file ends inside {{ }}' : `the file ends before {{/${open}}}`;
  }
  if (got === 'OPEN_ENDBLOCK') return 'this closes a block that was not opened';
  if (got === 'INVERSE' || got === 'OPEN_INVERSE_CHAIN')
    return '{{else}} without a block that could have one';
  if (/^(\.|\$?\w+\s*:?=)/.test(rest) || /\{\{-?\s*(range|end|define|template)\b/.test(before)) {
    return 'this looks like a Go template: give it the extension .tmpl';
  }
  if (message.startsWith('Lexical error')) return 'a {{ or a comment is not closed';
  if (rest === '') return 'the line ends inside {{ }}';
  return `unexpected ${JSON.stringify(rest.slice(0, 20))}`;
}

/** Returns the innermost block that is still open at the end. */
function unclosed(source: string): string | undefined {
  const open: string[] = [];
  for (const [, kind, name = ''] of source.matchAll(/\{\{~?([#^/])>?\s*([\w./-]+)/g)) {
    if (kind === '/') open.pop();
    else open.push(name);
  }
  return open.at(-1);
}

/**
 * Returns the offset at which blocks or parentheses are nested too deeply, or undefined. This must be checked before
 * parsing, because the time of Handlebars' parser grows with the square of the depth. The scan is approximate and takes
 * a single pass.
 */
function tooDeep(source: string): number | undefined {
  let blocks = 0;
  for (let at = source.indexOf('{{'); at >= 0; at = source.indexOf('{{', at)) {
    const escaped = source[at - 1] === '\\';
    at += 2;
    while (source[at] === '{' || source[at] === '~') at++;
    const kind = source[at];
    if (kind === '!') {
      const end = source.indexOf(source.startsWith('!--', at) ? '--' : '}}', at + 3);
      if (end < 0) return undefined;
      at = end;
      continue;
    }
    if (escaped) continue;
    if (kind === '#' || kind === '^') blocks++;
    if (kind === '/' && blocks > 0) blocks--;
    if (blocks > MAX_DEPTH) return at;
    let calls = 0;
    for (; at < source.length && !source.startsWith('}}', at); at++) {
      const char = source[at];
      if (char === '(') calls++;
      else if (char === ')') calls--;
      if (calls > MAX_DEPTH) return at;
      if (char === '"' || char === "'") {
        const end = source.indexOf(char, at + 1);
        if (end < 0) return undefined;
        at = end;
      }
    }
  }
  return undefined;
}

/** Far above the limit of the strict pass, because this scan can misinterpret the source. */
const MAX_DEPTH = 400;

/**
 * Handlebars, loaded with `require` from the package's single-file build: its 46 modules, or an ES module import, would
 * add 20 ms to every one-shot run.
 */
export const Handlebars: typeof import('handlebars') = createRequire(import.meta.url)(
  'handlebars/dist/handlebars.js',
);
