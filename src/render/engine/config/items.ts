import { compileGlob, messageOf } from '../../../lib/index.js';
import { goQuote, sortAsBytes, truncated } from '../../../lib/text/index.js';
import type { Mirror } from '../../backends/index.js';
import type { Resource } from '../../confdir/index.js';
import { itemNameError } from '../../confdir/index.js';
import type { ConfigError } from './config-errors.js';

/** Maximum number of files of one `for_each`; more are a mistake in its glob. */
const MAX_ITEMS = 10_000;
/** Maximum number of skipped keys of one `for_each` that get a warning of their own. */
const MAX_NAMED = 10;
const MAX_SHOWN_CHARACTERS = 120;

/** The keys and directories that match a `for_each`, sorted, as its template sees them. */
export interface Matches {
  readonly items: readonly string[];
  /** Those whose names aren't allowed. They don't count against any limit, so they can't hold back the items. */
  readonly skipped: readonly string[];
}

/** Returns what matches a `for_each`, or what is wrong with it. */
export function itemsOf(resource: Resource, mirror: Mirror): Matches | { readonly wrong: string } {
  const { prefix, forEach } = resource;
  if (forEach === undefined) return { items: [], skipped: [] };
  // `*` never matches a slash, so this descends level by level, and the keys below an item cost nothing.
  let matches = [''];
  try {
    for (const level of forEach.glob.slice(1).split('/')) {
      const glob = compileGlob(level);
      matches = matches.flatMap((directory) => {
        const { leaves, directories } = mirror.children(prefix + directory);
        const names = [...new Set([...leaves, ...directories])].filter((name) => glob.matches(name));
        return names.map((name) => `${directory}/${name}`);
      });
    }
  } catch (error) {
    return { wrong: `for_each = ${JSON.stringify(forEach.glob)}: ${messageOf(error)}` };
  }
  const items: string[] = [];
  const skipped: string[] = [];
  for (const key of sortAsBytes(matches))
    (itemNameError(resource, key) === undefined ? items : skipped).push(key);
  if (items.length > MAX_ITEMS)
    return { wrong: `for_each = ${JSON.stringify(forEach.glob)} matches more than ${MAX_ITEMS} items` };
  return { items, skipped };
}

/** A warning about keys that get no file. `dest` still has its placeholder. */
export interface SkipWarning extends ConfigError {
  readonly resource: string;
  readonly dest: string;
}

/** Returns a warning for each of the first few skipped keys, and one that counts the others. */
export function skipWarnings(resource: Resource, skipped: readonly string[]): readonly SkipWarning[] {
  const { name, dest, position, prefix, forEach } = resource;
  const warning = (what: string, subtree: string): SkipWarning => ({
    resource: name,
    dest,
    message: `${position.file}:${position.line}: for_each skips ${what}`,
    subtrees: [subtree],
  });
  const named = skipped.slice(0, MAX_NAMED).map((key) => {
    const shown = goQuote(truncated(prefix + key, MAX_SHOWN_CHARACTERS));
    return warning(`the key ${shown}: ${itemNameError(resource, key)}`, prefix + key);
  });
  const more = skipped.length - named.length;
  if (more === 0) return named;
  return [
    ...named,
    warning(`${more} more keys whose names aren't allowed: rename or delete them`, forEach?.root ?? ''),
  ];
}

/** Whether a changed key adds or removes one of the {@link Matches}. */
export function changesItems(
  { prefix, forEach }: Pick<Resource, 'prefix' | 'forEach'>,
  name: string,
  mirror: Mirror,
  known: ReadonlySet<string>,
): boolean {
  if (forEach === undefined || !name.startsWith(`${forEach.root}/`)) return false;
  const depth = forEach.glob.split('/').length;
  const item = name.slice(prefix.length).split('/').slice(0, depth);
  if (item.length < depth) return false;
  const key = item.join('/');
  try {
    if (!compileGlob(forEach.glob).matches(key)) return false;
  } catch {
    return false;
  }
  const isThere = mirror.get(prefix + key) !== undefined || mirror.hasPrefix(`${prefix}${key}/`);
  return known.has(key) !== isThere;
}
