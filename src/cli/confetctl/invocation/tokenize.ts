import { type FlagSet, parseFlags, resolveSettings } from '../../../lib/flags/index.ts';
import { ConfetdError, toByteString, toBytes } from '../../../lib/index.ts';
import { bytesOf, unquote } from '../../../lib/text/index.ts';

/** Splits a line into words: `"…"` with Go's escapes, `'…'` literally, and anything else up to the next space. */
export function tokenize(line: string): Buffer[] {
  return [...line.matchAll(/"(?:[^"\\]|\\.)*"|'[^']*'|\S+/g)].map(([word]) => {
    if (word.startsWith('"') && word.length > 1) return goUnquote(word) ?? Buffer.from(word, 'utf8');
    if (word.startsWith("'") && word.endsWith("'") && word.length > 1)
      return Buffer.from(word.slice(1, -1), 'utf8');
    return Buffer.from(word, 'utf8');
  });
}

/**
 * Parses the flags and arguments of a request that was read from standard input.
 * @throws `usage` if a flag is invalid, or has several values.
 */
export function parseTokens<Flags extends FlagSet>(flags: Flags, words: readonly Buffer[]) {
  // Flags are text but arguments may be arbitrary bytes; latin1 preserves both through the parser.
  const given = parseFlags(flags, words.map(toByteString), { interspersed: true });
  if (given.warnings.length > 0) throw new ConfetdError('usage', given.warnings.join('\n'));
  const args = given.rest.map(toBytes);
  return { flags: resolveSettings(flags, given).values, args, argsBeforeDashes: given.restBeforeDashes };
}

/** Decodes a Go string literal, `"…"` or `` `…` ``. Returns undefined if it is malformed. */
export function goUnquote(literal: string): Buffer | undefined {
  const text = /^(["`]).*\1$/s.test(literal) ? unquote(literal) : undefined;
  return text === undefined ? undefined : bytesOf(text);
}
