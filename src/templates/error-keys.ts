import { ConfetdError } from '../lib/index.ts';
import { printableLine, truncatedList } from '../lib/text/index.ts';
import type { FunctionContext } from './function.ts';
import { withoutFinalBreak } from './line-breaks.ts';
import { type Phrase, phrase, plain } from './phrase.ts';
import { quotedKey } from './skipped-keys.ts';
import type { KeyView } from './types.ts';
import { KvPair, type Value } from './values.ts';

/** Maximum number of keys that an error names. */
const MAX_NAMED_KEYS = 3;

/** What a render was doing when it failed. */
export interface FailureSite {
  /** The text that the running function was processing, if any. */
  readonly input: string | undefined;
  /** The current item of the innermost loop over pairs, if any. */
  readonly pair: KvPair | undefined;
  /** If `input` was printed, the code of its tag. Such a text may also be a part of a key's value or name. */
  readonly tag?: string;
}

/**
 * Adds to an error the key that has caused it: in a loop over many keys, the position in the template doesn't say which
 * of them to correct. Values are plain strings, so their key is found afterwards, at no cost to renders that succeed.
 */
export function withKeys(
  error: unknown,
  { keys, isSensitive }: Pick<FunctionContext, 'keys' | 'isSensitive'>,
  site: FailureSite,
): unknown {
  if (!(error instanceof ConfetdError)) return error;
  const { code, message, summary, cause, position } = error;
  const causes = possibleCauses(keys, site);
  // Nobody can write guesses to the environment. Several names would still reveal that their values are equal.
  const isPublic = keys.isEnvironment === true && causes.length === 1;
  const words = site.tag?.split(/[\s"(){}]+/) ?? [];
  const inTag = causes.filter(
    (key) => words.includes(key) || words.includes(key.slice(1).replaceAll('/', '.')),
  );
  const inLoop = site.pair === undefined ? [] : [site.pair.key];
  const publicNames = isPublic ? causes : inTag.length > 0 ? inTag : inLoop;
  // A search by value must not decide whether anything is redacted, or a writer could test guesses.
  const names = isSensitive && summary === message ? publicNames : causes;
  if (names.length === 0) return error;
  const suffix = (named: readonly string[]): string => {
    const quoted = named.map((key) => describeKey(keys, key));
    return ` (while processing ${truncatedList(quoted, MAX_NAMED_KEYS)})`;
  };
  return new ConfetdError(code, message + suffix(names), {
    cause,
    position,
    // A sensitive file shows only the summary. Keys that were found by their value would let a writer test guesses.
    summary: summary !== undefined && publicNames.length > 0 ? summary + suffix(publicNames) : summary,
  });
}

/** Quotes an existing key, with its variable if it has one: the user of a container knows only that. */
export function describeKey(keys: KeyView, key: string): string {
  const variable = keys.variableOf?.(key);
  const source = variable === undefined ? '' : ` from the environment variable ${printableLine(variable)}`;
  return quotedKey(keys, key) + source;
}

/** Names the variable that sets a missing key. The summary gets it only for a literal key: another may come from a secret. */
export function variableToSet(keys: KeyView, key: string, isLiteral: boolean): Phrase | undefined {
  const variable = keys.variableOf?.(key);
  if (variable === undefined) return undefined;
  const name = printableLine(variable);
  return isLiteral ? plain(name) : phrase`${name}`;
}

export function variableAdvice(variable: Phrase | undefined): Phrase {
  return variable === undefined ? plain('') : phrase`; set the environment variable ${variable}`;
}

/** Returns the keys whose value a function such as `json` has rejected, or else the key of the current loop. */
export function possibleCauses(keys: KeyView, { input, pair, tag }: FailureSite): readonly string[] {
  // The function may have got the value without its final line break.
  let sources =
    input === undefined
      ? []
      : keys.keysWhere((value) => value === input || withoutFinalBreak(value) === input);
  if (sources.length === 0 && tag !== undefined && input) {
    const inJson = JSON.stringify(input).slice(1, -1);
    sources = keys.keysWhere(
      (value, key) => value.includes(input) || value.includes(inJson) || key.includes(input),
    );
  }
  if (pair === undefined || (sources.length > 0 && !sources.includes(pair.key))) return sources;
  return [pair.key];
}

/** Whether an item is a pair with its whole key; those of `tree` and `safeLs` have relative ones. */
export function isStoredPair(item: Value): item is KvPair {
  return item instanceof KvPair && item.key.startsWith('/');
}
