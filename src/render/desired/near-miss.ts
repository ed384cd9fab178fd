/**
 * A *near miss* is a key that nothing reads, although something looks for almost that: their paths differ in one similar
 * name, or the key is below a listed directory. Without one, an unread key or an empty list is no sign of a mistake.
 */

import type { Mirror } from '../../backends/index.ts';
import { closestMatch } from '../../lib/text/index.ts';
import type { Dependencies, MisspelledField } from '../../templates/index.ts';
import type { Resource } from '../confdir/index.ts';
import type { Misspelling, ReadSet, Warning } from '../model/index.ts';
import { MirrorView } from './keys/view.ts';
import type { KeyLookups } from './lists.ts';

/** Bounds the work of one search to a few milliseconds. */
const MAX_COMPARISONS = 3_000;
const MAX_NAME_LENGTH = 40;
const MAX_LISTS = 16;

/** The keys and directories in which a file looks. */
export function soughtPaths({ prefix, forEach, pattern }: Resource, read?: ReadSet): readonly string[] {
  const { keys = [], trees = [], patterns = [] } = read ?? {};
  const items = forEach ?? pattern;
  const lists = items === undefined ? patterns : [...patterns, prefix + items.glob];
  return [...new Set([...keys, ...trees, ...lists.map(searchedDirectory)])];
}

/** Those of the `unread` keys that nearly match one of the paths. If there are too many to compare, none is ruled out. */
export function nearMisses(unread: readonly string[], paths: Iterable<string>): string[] {
  const others = new Set(unread);
  let comparisons = 0;
  for (const path of unread.length === 0 ? [] : paths) {
    comparisons += others.size;
    if (comparisons > MAX_COMPARISONS || others.size === 0) return [...unread];
    for (const key of others) if (isNear(key, path)) others.delete(key);
  }
  return unread.filter((key) => !others.has(key));
}

/** Finds a list that a render has found empty, and a near miss of it among the keys that the resource may see. */
export function nearlyMissedList({ resource, keys, dependencies }: KeyLookups): Misspelling | undefined {
  if (dependencies === undefined) return undefined;
  const view = new MirrorView(keys, { prefix: '', subtrees: resource.subtrees });
  const empty = [...dependencies.lists].filter(({ size }) => size === 0).slice(0, MAX_LISTS);
  for (const { kind, path } of empty) {
    const directory = kind === 'glob' ? searchedDirectory(path) : path.slice(0, -1);
    // A narrower pattern than `*` leaves out keys of its directory on purpose.
    const own = path === `${directory}/*` ? [directory] : [];
    for (const candidate of [...own, ...similarPaths(view, directory, MAX_COMPARISONS / empty.length)]) {
      const key = keys.first(`${candidate}/`)?.key;
      if (key !== undefined && view.has(key) && !dependencies.reads(key)) return { key: path, intended: key };
    }
  }
  return undefined;
}

/** The name that was found is a part of a value, so the warning of a sensitive file lacks it. */
export function fieldWarning(
  { found, declared, key, isInNoItem }: MisspelledField,
  { prefix, item }: Resource,
  isSensitive: boolean,
): Warning {
  const holder = key === undefined ? '' : prefix + key;
  const place = holder === '' && item !== undefined ? { item: prefix + item.key } : {};
  return {
    code: 'KeyMisspelled',
    key: holder,
    intended: declared,
    field: isSensitive ? '' : found,
    ...place,
    ...(isInNoItem && { isList: true }),
  };
}

/**
 * What a change of the keys `names` is told in place of a file's warning: of misspelled fields, only one in its own values.
 * A computed value has no key, so it counts as that of a changed key which the render has read, and which spells the field.
 */
export function warningOfChange(
  warning: Warning,
  names: ReadonlySet<string> | undefined,
  resource: Resource,
  dependencies: Dependencies | undefined,
  keys: Pick<Mirror, 'get'>,
): Warning | undefined {
  if (!isFieldWarning(warning) || names === undefined || dependencies === undefined) return warning;
  let texts: readonly string[] | undefined;
  const own = dependencies.misspelledFields.find(({ key, found }) => {
    if (key !== undefined) return names.has(resource.prefix + key);
    texts ??= [...names].flatMap((name) => {
      const value = keys.get(name)?.value;
      return value !== undefined && dependencies.reads(name) ? [name, value] : [];
    });
    return texts.some((text) => text.includes(found));
  });
  return own && fieldWarning(own, resource, warning.field === '');
}

export function isFieldWarning(warning: Warning): warning is Warning & { readonly field: string } {
  return warning.code === 'KeyMisspelled' && warning.field !== undefined;
}

/** Replaces the first name of a path that doesn't exist with each similar one that does. */
function similarPaths(view: MirrorView, path: string, limit: number): readonly string[] {
  const names = path.split('/');
  const index = names.findIndex((_, at) => at > 0 && !view.has(names.slice(0, at + 1).join('/')));
  if (index < 0) return [];
  return view
    .names(names.slice(0, index).join('/'))
    .slice(0, limit)
    .map((name) => names.with(index, name).join('/'))
    .filter((other) => isNear(other, path));
}

function isNear(key: string, path: string): boolean {
  const names = key.split('/');
  const [first, ...more] = path
    .split('/')
    .flatMap((sought, index) => (sought === names[index] ? [] : { sought, name: names[index] ?? '' }));
  if (first === undefined) return true;
  const { name, sought } = first;
  return more.length === 0 && name.length <= MAX_NAME_LENGTH && closestMatch(name, [sought]) !== undefined;
}

/** The directory in which a pattern searches: the part before its first segment with a wildcard. */
export function searchedDirectory(pattern: string): string {
  return pattern.replace(/\/[^/]*[*?[].*/s, '');
}
