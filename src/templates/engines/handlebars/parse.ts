import { type ConfetdError, loadPackage, messageOf } from '../../../lib/index.ts';
import { positionAt } from '../../../lib/text/index.ts';
import { ZERO_BYTE } from '../files.ts';
import { ESCAPE_ADVICE } from './foreign-tags.ts';
import { templateError } from './locations.ts';

/**
 * Parses a template, and removes the white space around tags that have a `~` or stand alone on their line.
 *
 * @throws {ConfetdError} `template`, with the position of the syntax error.
 */
export function parseHandlebars(source: string, file: string): hbs.AST.Program {
  const rejectAt = (offset: number, message: string): void => {
    if (offset >= 0) throw templateError({ file, ...positionAt(source, offset), text: '' }, message);
  };
  rejectAt(source.indexOf('\0'), ZERO_BYTE);
  // Handlebars would see one line, and keep the lines of tags that stand alone.
  if (!source.includes('\n'))
    rejectAt(source.indexOf('\r'), 'the lines end with a lone CR: save the template with LF or CRLF');
  rejectAt(findExcessiveNesting(source) ?? -1, 'the template is too deeply nested');
  try {
    return Handlebars.parse(source);
  } catch (error) {
    throw toSyntaxError(error, source, file);
  }
}

/** The state of Handlebars' generated parser after an error. It has the column, which the error messages lack. */
interface ParserInternals {
  readonly Parser?: {
    readonly lexer: { readonly yylloc?: { readonly first_line: number; readonly first_column: number } };
  };
}

function toSyntaxError(error: unknown, source: string, file: string): ConfetdError {
  const message = messageOf(error);
  const errorAt = (line: number, column: number, description: string) =>
    templateError({ file, line, column, text: '' }, description, error);
  if (error instanceof RangeError) return errorAt(1, 1, 'the template is too deeply nested');
  const mismatch = /^(.+) doesn't match (.+) - (\d+):(\d+)$/.exec(message);
  if (mismatch !== null) {
    const [, open = '', close = '', line = '1', column = '0'] = mismatch;
    const description = elseAdvice(open) ?? `{{#${open}}} is closed by {{/${close}}}: write {{/${open}}}`;
    return errorAt(Number(line), Number(column) + 1, description);
  }
  const path = /^(Invalid path: .+) - (\d+):(\d+)$/.exec(message);
  if (path !== null) {
    const [, description = '', line = '1', column = '0'] = path;
    return errorAt(Number(line), Number(column) + 1, description + ESCAPE_ADVICE);
  }
  const location = Handlebars.Parser?.lexer.yylloc;
  const line = Number(/on line (\d+)/.exec(message)?.[1] ?? location?.first_line ?? 1);
  const column = (location?.first_column ?? 0) + 1;
  return errorAt(line, column, describeSyntaxError(message, source, line, column));
}

function describeSyntaxError(message: string, source: string, line: number, column: number): string {
  const token = /got '(\w+)'$/.exec(message)?.[1];
  const rest = source.split('\n')[line - 1]?.slice(Math.max(column - 1, 0)) ?? '';
  const before = source.split('\n')[line - 1]?.slice(0, Math.max(column - 1, 0)) ?? '';
  if (token === 'CLOSE_UNESCAPED') {
    const value = /\{\{([^{}]*)$/.exec(before)?.[1]?.trim() ?? 'x';
    return `}}} where }} was expected: for a brace after a value write {{${value}~}} }`;
  }
  if (token === 'CLOSE' && /\{\{\{[^{}]*$/.test(before)) return '{{{ must be closed by }}}';
  if (token === 'EOF') {
    const open = findUnclosedBlock(source);
    return open === undefined ? 'the file ends inside {{ }}' : `the file ends before {{/${open}}}`;
  }
  if (token === 'OPEN_ENDBLOCK') {
    const key = /^\{\{\/([\w-]+\/[\w/-]+)\}\}/.exec(rest)?.[1];
    return `this closes a block that was not opened${key ? `: for a key write {{${key.replaceAll('/', '.')}}}` : ''}`;
  }
  if (token === 'INVERSE' || token === 'OPEN_INVERSE_CHAIN')
    return '{{else}} without a block that could have one';
  if (/\w\.$/.test(before) && /^\d/.test(rest)) return 'put a number in brackets, as in list.[0]';
  return describeUnknownSyntax(message, before, rest) + ESCAPE_ADVICE;
}

/** `before` and `rest` are the parts of the line around the error. */
function describeUnknownSyntax(message: string, before: string, rest: string): string {
  const advice = operatorAdvice(before, rest);
  if (advice !== undefined) return advice;
  if (/^(\.|\$?\w+\s*:?=)/.test(rest) || /\{\{-?\s*(range|end|define|template)\b/.test(before)) {
    return 'this looks like a Go template: give it the extension .tmpl';
  }
  if (message.startsWith('Lexical error')) return 'a {{ or a comment is not closed';
  if (rest === '') return 'the line ends inside {{ }}';
  return describeUnclosed(before, rest) ?? `unexpected ${JSON.stringify(rest.slice(0, 20))}`;
}

/** Returns the error for a missing `}` or `)` in the tag around a syntax error. */
function describeUnclosed(before: string, rest: string): string | undefined {
  if (!before.includes('{{')) return undefined;
  const text = (before.slice(before.lastIndexOf('{{') + 2) + rest).replace(/"[^"]*"|'[^']*'/g, '');
  const [, code = '', end] = /^([^{}]*)(\}\}?)/.exec(text) ?? [];
  if (end === '}') return 'the tag is not closed: end it with }}';
  return code.split('(').length > code.split(')').length ? 'a ( is not closed: add )' : undefined;
}

/** Returns the error for another language's spelling of `else` or `else if`; undefined for any other name. */
export function elseAdvice(name: string): string | undefined {
  if (name === 'else') return 'else is no block: write {{else}} or {{else if …}}, without #';
  return /^el(se?)?[_-]?if$/i.test(name) ? `Handlebars has no ${name}: write {{else if …}}` : undefined;
}

const OPERATORS: Readonly<Record<string, string>> = {
  '==': 'eq a b',
  '!=': 'ne a b',
  '<': 'lt a b',
  '<=': 'le a b',
  '>': 'gt a b',
  '>=': 'ge a b',
  '&&': 'and a b',
  '||': 'or a b',
  '!': 'not a',
  '+': 'add a b',
  '*': 'mul a b',
};

/** Returns the error for an operator or a pipe in the tag around a syntax error, unless the tag is written in Go. */
function operatorAdvice(before: string, rest: string): string | undefined {
  if (!before.includes('{{')) return undefined;
  const [tag = ''] = (before.slice(before.lastIndexOf('{{')) + rest).split('}}');
  const code = tag.replace(/^[{~#>*!]+|"[^"]*"?|'[^']*'?|\sas\s*\|.*/g, '');
  if (/^-\s|(^|[\s(])[.$]\w/.test(code)) return undefined;
  const [operator] = /[=!<>]=|&&|\|\||[<>!|]|(?<=\s)[+*](?=\s)/.exec(code) ?? [];
  if (operator === undefined) return undefined;
  return operator === '|'
    ? 'Handlebars has no pipes: put the function first, as in {{toUpper a}} or {{toUpper (default "x" a)}}'
    : `Handlebars has no operator ${operator}: call a function, as in (${OPERATORS[operator]})`;
}

/** Returns the innermost block that is still open at the end. */
function findUnclosedBlock(source: string): string | undefined {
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
function findExcessiveNesting(source: string): number | undefined {
  let blockDepth = 0;
  for (let offset = source.indexOf('{{'); offset >= 0; offset = source.indexOf('{{', offset)) {
    const escaped = source[offset - 1] === '\\';
    offset += 2;
    while (source[offset] === '{' || source[offset] === '~') offset++;
    const kind = source[offset];
    if (kind === '!') {
      const end = source.indexOf(source.startsWith('!--', offset) ? '--' : '}}', offset + 3);
      if (end < 0) return undefined;
      offset = end;
      continue;
    }
    if (escaped) continue;
    if (kind === '#' || kind === '^') blockDepth++;
    if (kind === '/' && blockDepth > 0) blockDepth--;
    if (blockDepth > MAX_DEPTH) return offset;
    let parenDepth = 0;
    for (; offset < source.length && !source.startsWith('}}', offset); offset++) {
      const char = source[offset];
      if (char === '(') parenDepth++;
      else if (char === ')') parenDepth--;
      if (parenDepth > MAX_DEPTH) return offset;
      if (char === '"' || char === "'") {
        const end = source.indexOf(char, offset + 1);
        if (end < 0) return undefined;
        offset = end;
      }
    }
  }
  return undefined;
}

/** Far above the nesting limit that `addChecks` enforces, because this scan can misinterpret the source. */
const MAX_DEPTH = 400;

/**
 * Handlebars, loaded with `require` from the package's single-file build: its 46 modules, or an ES module import, would
 * add 20 ms to every one-shot run.
 */
export const Handlebars: typeof import('handlebars') & ParserInternals = loadPackage(
  'handlebars/dist/handlebars.js',
);
// To share the code of equal blocks, Handlebars compares each block with all earlier ones, which takes quadratic time.
Reflect.get(Handlebars, 'JavaScriptCompiler').prototype.matchExistingProgram = (): undefined => undefined;
