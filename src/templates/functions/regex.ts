import type { RE2JS as Pattern } from 're2js';
import { attempt, loadPackage, messageOf } from '../../lib/index.ts';
import { define, type FunctionContext, FunctionError } from '../function.ts';

/**
 * Regular expressions in RE2's syntax, as in Go. Matching takes linear time, so no user's pattern can block a render.
 * Positions are in UTF-16 code units.
 * @section Regular expressions
 */
export const regexFunctions = [
  /**
   * `regexMatch PATTERN TEXT`: Whether the pattern matches anywhere in the text.
   * @example regexMatch "^db" "db1"
   */
  define('regexMatch', ['string', 'string'], 'boolean', (context, pattern, text) =>
    compile(context, pattern).matcher(text).find(),
  ),
  /**
   * `regexFind PATTERN TEXT`: The first match, or empty text.
   * @example regexFind "[0-9]+" "db22"
   */
  define('regexFind', ['string', 'string'], 'string', (context, pattern, text) => {
    const matcher = compile(context, pattern).matcher(text);
    return matcher.find() ? (matcher.group() ?? '') : '';
  }),
  /**
   * `regexReplaceAll PATTERN TEXT NEW`: Replaces all matches; `$1` is the first group.
   * @example regexReplaceAll "db(.)" "db1" "$1"
   */
  define('regexReplaceAll', ['string', 'string', 'string'], 'string', (context, pattern, text, replacement) =>
    replaceAll(context, pattern, text, replacement),
  ),
];

/** Whether a pattern is valid, and its first match is neither empty nor the whole text. */
export function matchesPartOf(pattern: string, text: string): boolean {
  const matcher = attempt(() => loadRe2().compile(pattern))?.matcher(text);
  return matcher?.find() === true && !['', text].includes(matcher.group() ?? '');
}

function replaceAll(context: FunctionContext, pattern: string, text: string, replacement: string): string {
  const expression = compile(context, pattern);
  const parts = parseReplacement(replacement, expression);
  const matcher = expression.matcher(text);
  let result = '';
  let from = 0;
  while (matcher.find()) {
    context.tick();
    const end = matcher.end();
    // An empty match directly after another match doesn't count.
    if (matcher.start() === end && end === from && from > 0) continue;
    result += text.slice(from, matcher.start());
    for (const part of parts) result += typeof part === 'string' ? part : (matcher.group(part) ?? '');
    context.reserve(result.length);
    from = end;
  }
  return result + text.slice(from);
}

const GROUP_REFERENCE = /\$(?:\$|\{(\w+)\}|(\w+))/g;

/** Splits a replacement into text and groups: `$1`, `${1}`, `$name`, `$$`. Unknown groups are empty. */
function parseReplacement(replacement: string, expression: Pattern): (string | number)[] {
  const parts: (string | number)[] = [];
  let from = 0;
  for (const match of replacement.matchAll(GROUP_REFERENCE)) {
    parts.push(replacement.slice(from, match.index));
    from = match.index + match[0].length;
    const name = match[1] ?? match[2];
    if (name === undefined) {
      parts.push('$');
      continue;
    }
    const group = /^[0-9]+$/.test(name) ? Number(name) : Number(expression.namedGroups()[name] ?? -1);
    if (group >= 0 && group <= expression.groupCount()) parts.push(group);
  }
  parts.push(replacement.slice(from));
  return parts;
}

/** Patterns are usually literals in templates, so there are few different ones. */
const MAX_CACHED_PATTERNS = 256;
const cache = new Map<string, Pattern>();

function compile(context: FunctionContext, pattern: string): Pattern {
  context.tick();
  return compilePattern(pattern);
}

/** @throws {FunctionError} If the pattern is invalid. */
export function compilePattern(pattern: string): Pattern {
  const cached = cache.get(pattern);
  if (cached !== undefined) return cached;
  let compiled: Pattern;
  try {
    compiled = loadRe2().compile(pattern);
  } catch (error) {
    throw new FunctionError(messageOf(error), { cause: error });
  }
  if (cache.size >= MAX_CACHED_PATTERNS) cache.clear();
  cache.set(pattern, compiled);
  return compiled;
}

/** Loaded on first use, because it takes 8 ms of a one-shot run. */
function loadRe2(): typeof Pattern {
  return loadPackage('re2js').RE2JS;
}
