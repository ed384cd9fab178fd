import * as v from 'valibot';
import { isRecord } from '../../lib/text/index.ts';

// Lenient schemas for saved JSON. A missing or invalid value falls back to a default, so that one such value doesn't make
// the whole file unreadable.

/** The type of an object with these entries. */
export type ObjectOf<Entries extends v.ObjectEntries> = {
  readonly [Name in keyof Entries]: v.InferOutput<Entries[Name]>;
};

export const number = v.fallback(v.pipe(v.number(), v.finite()), 0);

export const text = v.fallback(v.string(), '');

export const flag = v.fallback(v.boolean(), false);

/** One of these words; by default the first. */
export function word<const Words extends readonly [string, ...string[]]>(
  ...words: Words
): v.GenericSchema<unknown, Words[number]> {
  return v.fallback(v.picklist(words), words[0]);
}

/** Undefined if the value isn't an object. */
export function object<Entries extends v.ObjectEntries>(
  entries: Entries,
): v.GenericSchema<unknown, ObjectOf<Entries> | undefined> {
  // v.object alone would accept an array.
  const record: v.GenericSchema = v.pipe(v.unknown(), v.check(isRecord), v.object(entries));
  return v.fallback(record, () => undefined) as v.GenericSchema<unknown, ObjectOf<Entries> | undefined>;
}

/** Empty if the value isn't an array. Items that `item` reads as undefined are dropped. */
export function list<T>(
  item: v.GenericSchema<unknown, T | undefined>,
): v.GenericSchema<unknown, readonly T[]> {
  return v.fallback(
    v.pipe(
      v.array(item),
      v.transform((items) => items.filter((value) => value !== undefined)),
    ),
    () => [],
  );
}

/** The paths, such as `applied.revision`, of the saved values that these schemas have replaced or dropped as invalid. */
export function invalidPaths(saved: unknown, parsed: unknown, path = ''): readonly string[] {
  if (saved === parsed || saved === undefined) return [];
  if (Array.isArray(saved) && Array.isArray(parsed)) {
    const isKept = saved.every((item, at) => invalidPaths(item, parsed[at]).length === 0);
    return isKept ? [] : [path];
  }
  if (!isRecord(saved) || !isRecord(parsed)) return [path];
  return Object.keys(parsed)
    .filter((name) => saved[name] !== parsed[name])
    .flatMap((name) => invalidPaths(saved[name], parsed[name], path === '' ? name : `${path}.${name}`));
}
