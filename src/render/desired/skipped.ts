import type { Warning } from '../model/index.js';
import { describeSkipped, type SkippedKey } from '../template/index.js';

/** The warning about those of the `skipped` keys that belong to a change; undefined if none does. */
export function skippedOfChange(
  skipped: ReadonlyMap<string, SkippedKey>,
  names: Iterable<string>,
): Warning | undefined {
  if (skipped.size === 0) return undefined;
  const own = new Set<SkippedKey>();
  for (const name of names)
    for (const path of pathsOf(name)) {
      const found = skipped.get(path);
      if (found !== undefined) own.add(found);
    }
  return skippedWarning([...own]);
}

/** Undefined if no key is skipped. */
export function skippedWarning(skipped: readonly SkippedKey[]): Warning | undefined {
  if (skipped.length === 0) return undefined;
  const { keys, lines } = describeSkipped(skipped);
  return { code: 'KeysSkipped', keys, detail: lines.join('; ') };
}

/** Whether the key, or one of its directories, is skipped. */
export function isSkipped(skipped: ReadonlyMap<string, SkippedKey>, name: string): boolean {
  return skipped.has(name) || [...pathsOf(name)].some((path) => skipped.has(path));
}

/** A key, and its directories with a trailing slash. */
function* pathsOf(name: string): Iterable<string> {
  yield name;
  for (let end = name.indexOf('/'); end >= 0; end = name.indexOf('/', end + 1)) yield name.slice(0, end + 1);
}
