import { basename, dirname, extname } from 'node:path';
import { types } from 'node:util';
import { compileFunction } from 'node:vm';
import { ConfetdError, type ErrorPosition } from '../../lib/index.ts';
import { RESERVED_NAMES } from '../functions/reserved-names.ts';
import { type CallStack, createHelper, type Helper, type HelperCode } from './helper.ts';
import { describeThrown, type HelperSource, lineOfError } from './source.ts';
import { runWithTimeout } from './watchdog.ts';

/** The names that one of the languages has besides the shared functions. */
const KEYWORDS: ReadonlySet<string> = new Set([
  ...['if', 'else', 'with', 'true', 'false'],
  ...['each', 'unless', 'lookup', 'log', 'this', 'null', 'undefined', 'helperMissing', 'blockHelperMissing'],
  ...['range', 'end', 'define', 'template', 'block', 'break', 'continue', 'nil', 'call'],
]);

const HOW_TO_EXPORT = 'write exports.NAME = function (…) {…}';

/** An error in a file of helpers, none of which can then be used. */
export interface HelperFailure {
  readonly error: ConfetdError;
  /** The names that the file defines; a guess if it didn't run to its end. */
  readonly names: ReadonlySet<string>;
}

/** Runs a CommonJS file, and returns the functions that it exports. One that is the whole export has the file's name. */
export function loadHelperFile(
  source: HelperSource,
  timeoutMs: number,
  stack: CallStack,
): readonly Helper[] | HelperFailure {
  let exported: { readonly value: readonly [string, unknown][] } | undefined;
  try {
    exported = runWithTimeout(timeoutMs, () => evaluate(source));
  } catch (error) {
    return failedFile(source, describeThrown(error) + adviceFor(source), lineOfError(source, error));
  }
  if (exported === undefined)
    return failedFile(
      source,
      'loading the file exceeded the render timeout: does it loop outside of its functions?',
    );
  const codes = exported.value.filter(
    (entry): entry is [string, HelperCode] => typeof entry[1] === 'function',
  );
  if (codes.length === 0) return failedFile(source, `the file exports no function: ${HOW_TO_EXPORT}`);
  const helpers: Helper[] = [];
  for (const [name, code] of codes) {
    const helper = createHelper(name, code, source, stack);
    const problem = problemOf(name, code);
    if (problem !== undefined)
      return { error: helperError(helper.position, problem), names: new Set(codes.map(([other]) => other)) };
    helpers.push(helper);
  }
  return helpers;
}

/** The failure of a file whose exports are unknown. */
export function failedFile({ path, text }: HelperSource, message: string, line = 1): HelperFailure {
  const defined = Array.from(text.matchAll(/(?<![\w-])([\w-]+)(?:['"]|\s*[(:=])/g), ([, name = '']) => name);
  return {
    error: helperError({ file: path, line, column: 1 }, message),
    names: new Set([nameOfFile(path), ...defined].filter((name) => !isReserved(name))),
  };
}

export function helperError(position: ErrorPosition, message: string): ConfetdError {
  const text = `${position.file}:${position.line}: ${message}`;
  return new ConfetdError('template', text, { position, summary: text });
}

/** Unlike `require`, this runs the text that was read, caches nothing, and ignores the `type` of a package.json. */
function evaluate({ path, text }: HelperSource): [string, unknown][] {
  const module: { exports: unknown } = { exports: {} };
  const variables = {
    exports: module.exports,
    // In the executable, an import of node:module gets a stand-in that finds only confetd's own files.
    require: process.getBuiltinModule('node:module').createRequire(path),
    module,
    __filename: path,
    __dirname: dirname(path),
  };
  compileFunction(text, Object.keys(variables), { filename: path }).apply(
    module.exports,
    Object.values(variables),
  );
  const { exports } = module;
  return typeof exports === 'function' ? [[nameOfFile(path), exports]] : Object.entries(exports ?? {});
}

function problemOf(name: string, code: HelperCode): string | undefined {
  if (isReserved(name)) return `the helper ${name} has the name of a built-in function or keyword: rename it`;
  if (!/^[A-Za-z_][\w-]*$/.test(name))
    return `${JSON.stringify(name)} can't be the name of a helper: use letters, digits and "_"`;
  if (types.isAsyncFunction(code))
    return `the helper ${name} returns a promise, but must be synchronous: remove async`;
  return undefined;
}

/** For files that were written for another host of Handlebars, or as ES modules. */
function adviceFor({ text }: HelperSource): string {
  if (/\bHandlebars\.|require\(['"]handlebars/.test(text))
    return ` (there is no Handlebars object: ${HOW_TO_EXPORT}, and return plain text, since nothing is escaped)`;
  return /^(import|export) /m.test(text) ? ` (helpers are CommonJS: ${HOW_TO_EXPORT})` : '';
}

function isReserved(name: string): boolean {
  return RESERVED_NAMES.has(name) || KEYWORDS.has(name);
}

function nameOfFile(path: string): string {
  return basename(path, extname(path));
}
