import type { Mirror } from '../../../backends/index.ts';
import { describeSkipped, type SkippedKey } from '../../../templates/index.ts';
import type { Undo, Warning } from '../../model/index.ts';
import { combineUndos, undoOf } from './undo.ts';

interface SkippedEntry extends SkippedKey {
  /** Set if the key had a valid value before. `undo` restores that value, if a rollback can. */
  readonly overwrite?: { readonly undo: Undo | undefined };
}

/** What the lists of a complete render have accepted and skipped, with the keys at `revision`. */
export interface ValidatedKeys {
  readonly revision: number;
  /** See `MirrorView.validKeys`. */
  readonly valid: ReadonlyMap<string, readonly string[]>;
  readonly skipped: ReadonlyMap<string, SkippedEntry>;
}

/** Marks the skipped keys whose invalid value has overwritten a valid one, so that the file loses an entry. */
export function markOverwrites(
  skipped: ReadonlyMap<string, SkippedKey>,
  previous: ValidatedKeys | undefined,
  keys: Mirror,
  prefix: string,
): ReadonlyMap<string, SkippedEntry> {
  if (previous === undefined || skipped.size === 0) return skipped;
  const valid = new Set([...previous.valid.values()].flat());
  const marked = new Map<string, SkippedEntry>(skipped);
  for (const { key, reason, revision } of skipped.values()) {
    const isNew =
      revision > previous.revision && !previous.skipped.has(key) && valid.has(key.slice(prefix.length));
    const extent = { keys: [key], revision: revision - 1 };
    // A rollback of one key of a deployment would mix two commits.
    const overwrite = isNew
      ? { undo: keys.hasTemplateAfter(extent.revision) ? undefined : undoOf({ extent }, keys) }
      : previous.skipped.get(key)?.overwrite;
    if (overwrite !== undefined)
      marked.set(key, {
        key,
        revision,
        overwrite,
        reason: `${reason}, so the file loses the previous, valid value too`,
      });
  }
  return marked;
}

/** The warning about those of the `skipped` keys that belong to a change; undefined if none does. */
export function skippedOfChange(
  skipped: ReadonlyMap<string, SkippedEntry>,
  names: Iterable<string>,
): Warning | undefined {
  if (skipped.size === 0) return undefined;
  const own = new Set<SkippedEntry>();
  for (const name of names)
    for (const path of pathsOf(name)) {
      const found = skipped.get(path);
      if (found !== undefined) own.add(found);
    }
  return skippedWarning([...own]);
}

/** Undefined if no key is skipped. */
export function skippedWarning(skipped: readonly SkippedEntry[]): Warning | undefined {
  if (skipped.length === 0) return undefined;
  const { keys, lines } = describeSkipped(skipped);
  // A rollback has one revision, so it covers only the newest change: an older revision may lack that change's keys.
  const undos = skipped.flatMap(({ overwrite }) => overwrite?.undo ?? []);
  const newest = undos.reduce((max, { revision }) => Math.max(max, revision), 0);
  const undo = combineUndos(undos.filter(({ revision }) => revision === newest));
  return { code: 'KeysSkipped', keys, detail: lines.join('; '), ...(undo && { undo }) };
}

/** Undefined if each list that has keys has a valid one. */
export function invalidListWarning(lists: readonly string[] = []): Warning | undefined {
  const [list] = lists;
  return list === undefined ? undefined : { code: 'ListInvalid', list, count: lists.length };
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
