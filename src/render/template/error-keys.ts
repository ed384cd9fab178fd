import { ConfetdError } from '../../lib/index.js';
import { truncatedList } from '../../lib/text/index.js';
import type { FunctionContext } from './function.js';
import { quotedKey } from './skipped-keys.js';
import type { KeyView } from './types.js';
import { KeyValue, type Value } from './values.js';

/** Maximum number of keys that an error names. */
const MAX_NAMED_KEYS = 3;

/** What a render was doing when it failed. */
export interface FailureSite {
  /** The arguments of the function that was running, if any. */
  readonly args: readonly Value[] | undefined;
  /** The current item of the innermost loop over pairs, if any. */
  readonly pair: KeyValue | undefined;
}

/**
 * Adds to an error the key that has caused it: in a loop over many keys, the position in the template doesn't say which
 * of them to correct. Values are plain strings, so their key is found afterwards, at no cost to renders that succeed.
 */
export function withKeys(
  error: unknown,
  { keys, isSensitive }: Pick<FunctionContext, 'keys' | 'isSensitive'>,
  { args, pair }: FailureSite,
): unknown {
  if (!(error instanceof ConfetdError)) return error;
  const { code, message, summary, cause, position } = error;
  // A search by value must not decide whether anything is redacted, or a writer could test guesses.
  const names = possibleCauses(keys, { args: isSensitive && summary === message ? [] : args, pair });
  if (names.length === 0) return error;
  const suffix = (named: readonly string[]): string => {
    const quoted = named.map((key) => quotedKey(keys, key));
    return ` (while processing ${truncatedList(quoted, MAX_NAMED_KEYS)})`;
  };
  return new ConfetdError(code, message + suffix(names), {
    cause,
    position,
    // A sensitive file shows only the summary. Keys that were found by their value would let a writer test guesses.
    summary: summary !== undefined && pair !== undefined ? summary + suffix([pair.key]) : summary,
  });
}

/** Returns the keys whose value a function such as `json` has rejected, or else the key of the current loop. */
function possibleCauses(keys: KeyView, { args = [], pair }: FailureSite): readonly string[] {
  const [text] = args;
  const sources = args.length === 1 && typeof text === 'string' ? keys.keysWithValue(text) : [];
  if (pair === undefined || (sources.length > 0 && !sources.includes(pair.key))) return sources;
  return [pair.key];
}

/** Whether an item is a pair with its whole key; those of `tree` and `safeLs` have relative ones. */
export function isStoredPair(item: Value): item is KeyValue {
  return item instanceof KeyValue && item.key.startsWith('/');
}
