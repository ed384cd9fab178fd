/** Thrown for a malformed pattern, Go's path.ErrBadPattern. */
class PatternError extends Error {
  override readonly name = 'PatternError';

  constructor(pattern: string) {
    super(`syntax error in pattern ${JSON.stringify(pattern)}`);
  }
}

/** A compiled path.Match pattern. */
export interface Glob {
  /** The literal prefix that every matching name has. */
  readonly literal: string;
  /** Whether all of `name` from offset `from` on matches. */
  matches(name: string, from?: number): boolean;
}

/**
 * Go's path.Match: `*` and `?` never match a slash, `[a-z]` and `[^a-z]` are character classes, and a backslash
 * escapes. Compiled patterns are cached. Throws a {@link PatternError}.
 */
export function compileGlob(pattern: string): Glob {
  const known = cache.get(pattern);
  if (known !== undefined) return known;
  const glob = compile(pattern);
  if (cache.size >= CACHE_SIZE) cache.clear();
  cache.set(pattern, glob);
  return glob;
}

/**
 * Returns a message if a pattern has `**`, which other tools take for any number of levels. The caller adds what to
 * write instead. Stars that are escaped or in a character class don't count.
 */
export function doubleStarMistake(pattern: string): string | undefined {
  if (!pattern.includes('**')) return undefined;
  const wildcards = pattern.replace(/\\./gs, '_').replace(/\[[^\]]*\]?/g, '_');
  return wildcards.includes('**') ? '** matches only one level, like *' : undefined;
}

/**
 * Patterns often contain a service name (`/services/web/*`), so the cache can hold one for every service of a large
 * store.
 */
const CACHE_SIZE = 4096;
const cache = new Map<string, Glob>();

const SPECIAL = /[*?[\\]/;

function compile(pattern: string): Glob {
  // Most patterns are like `/services/web/*`, one for each service, and need no regular expression.
  const special = pattern.search(SPECIAL);
  if (special < 0) return exactly(pattern);
  if (special === pattern.length - 1 && pattern.endsWith('*')) return directlyUnder(pattern.slice(0, -1));
  const { literal, chunks } = parse(pattern);
  const [first, ...others] = chunks;
  const last = others.pop();
  // Like Go, this takes the earliest match of each chunk but the last, and never tries another one. So the time is at
  // most pattern length times name length.
  const middle = others.map((chunk, at) => `(?=([^/]*?${chunk}))\\${at + 1}`).join('');
  const regex = new RegExp(`${first}${middle}${last === undefined ? '' : `[^/]*?${last}`}$`, 'uy');
  const matches = (name: string, from = 0): boolean => {
    regex.lastIndex = from;
    return regex.test(name);
  };
  return { literal, matches };
}

function exactly(literal: string): Glob {
  return {
    literal,
    matches: (name, from = 0) => name.length - from === literal.length && name.startsWith(literal, from),
  };
}

/** A pattern that consists of a literal and a star. */
function directlyUnder(literal: string): Glob {
  return {
    literal,
    matches: (name, from = 0) => name.startsWith(literal, from) && !name.includes('/', from + literal.length),
  };
}

/** Splits a pattern at its stars, and converts each part to a regular expression: `a*b` has two. */
function parse(pattern: string): { readonly literal: string; readonly chunks: readonly string[] } {
  const chars = Array.from(pattern);
  const chunks = [''];
  let literal = '';
  let isLiteral = true;
  let at = 0;
  const next = (): string => {
    const char = chars[at++];
    if (char === undefined) throw new PatternError(pattern);
    return char;
  };
  const classChar = (): string => {
    const char = next();
    if (char === '\\') return next();
    if (char === '-' || char === ']') throw new PatternError(pattern);
    return char;
  };
  const characterClass = (): string => {
    const negated = chars[at] === '^';
    if (negated) at++;
    let ranges = '';
    do {
      const low = classChar();
      const isRange = chars[at] === '-';
      if (isRange) at++;
      const high = isRange ? classChar() : low;
      // A range such as `z-a` matches nothing.
      if (codePoint(low) <= codePoint(high)) ranges += `${escaped(low)}-${escaped(high)}`;
    } while (chars[at] !== ']');
    at++;
    return `[${negated ? '^' : ''}${ranges}]`;
  };
  while (at < chars.length) {
    const char = next();
    if (char === '*') {
      isLiteral = false;
      // Consecutive stars count as one.
      if (chunks.length === 1 || chunks.at(-1) !== '') chunks.push('');
      continue;
    }
    let unit: string;
    if (char === '?') unit = '[^/]';
    else if (char === '[') unit = characterClass();
    else {
      const plain = char === '\\' ? next() : char;
      if (isLiteral) literal += plain;
      chunks[chunks.length - 1] += escaped(plain);
      continue;
    }
    isLiteral = false;
    chunks[chunks.length - 1] += unit;
  }
  return { literal, chunks };
}

function codePoint(char: string): number {
  return char.codePointAt(0) as number;
}

/** A character in a regular expression. */
function escaped(char: string): string {
  return `\\u{${codePoint(char).toString(16)}}`;
}
