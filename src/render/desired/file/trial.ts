// Decides whether a change is the cause of a value that would be read as syntax. Somebody else's bad value must refuse
// no change, or a file with two of them could never be repaired.
import { addCount } from '../../../lib/index.ts';
import type { Dependencies, RefusedValue } from '../../../templates/index.ts';

/** The result of running a file's template. */
export interface Trial {
  /** What the template has looked up. If it has failed, also what it looked up when it last ran to its end. */
  readonly lookups: readonly Dependencies[];
  readonly hasFailed: boolean;
  readonly hasTimedOut: boolean;
  /** The render has failed because a key doesn't exist. */
  readonly lacksKey: boolean;
  /** The values that would be read as syntax. Their errors aren't redacted. */
  readonly refused: readonly RefusedValue[];
  readonly prefix: string;
}

/** How many values are traced to their keys. Each costs a search through all keys of the file. */
const MAX_TRACED = 100;

/**
 * Returns the error of a value that the `written` keys bring into a file, or with which they break a file that worked.
 * `before` is undefined for a new file. The error of a sensitive file shows nothing of the value.
 */
export function findOwnRefusal(
  before: Trial | undefined,
  { refused, prefix }: Trial,
  written: readonly string[],
  isSensitive: boolean,
): string | undefined {
  if (written.length === 0) return undefined;
  const old = before?.refused ?? [];
  const tagsWithMore = new Set(added(old, refused, ({ tag }) => tag).map(({ tag }) => tag));
  const own = added(old, refused, ({ tag, text }) => `${tag} ${text}`)
    .slice(0, MAX_TRACED)
    .find((value) => {
      const keys = value.keys();
      // A text without a key may be computed from several, and then changes with each, as during a repair.
      return keys.length === 0
        ? tagsWithMore.has(value.tag)
        : keys.some((key) => written.includes(prefix + key));
    });
  const cause = own ?? (before?.hasFailed === false ? refused[0] : undefined);
  const error = cause?.error();
  return error && (isSensitive ? (error.summary ?? cause?.tag) : error.message);
}

/** The values of `after` that are left when each value of `before` has cancelled one with the same ID. */
function added(
  before: readonly RefusedValue[],
  after: readonly RefusedValue[],
  idOf: (value: RefusedValue) => string,
): readonly RefusedValue[] {
  const counts = new Map<string, number>();
  for (const value of before) addCount(counts, idOf(value), 1);
  return after.filter((value) => addCount(counts, idOf(value), -1) < 0);
}
