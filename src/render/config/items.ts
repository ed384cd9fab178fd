import { messageOf } from '../../base/errors.js';
import { compileGlob } from '../../base/path-match.js';
import { sortAsBytes } from '../../base/text/byte-text.js';
import type { Resource } from '../../confdir/types.js';
import type { Mirror } from '../../source/mirror.js';

/** Maximum number of files of one `for_each`; more are a mistake in its glob. */
const MAX_ITEMS = 10_000;

type Declared = Pick<Resource, 'prefix' | 'forEach'>;

/**
 * Returns the keys and directories that match a `for_each`, sorted, as its template sees them; or what is wrong with
 * it.
 */
export function itemsOf(resource: Declared, mirror: Mirror): readonly string[] | { readonly wrong: string } {
  const { prefix, forEach } = resource;
  if (forEach === undefined) return [];
  try {
    // `*` never matches a slash, so this descends level by level, and the keys below an item cost nothing.
    const levels = forEach.glob.slice(1).split('/');
    let directories = [''];
    for (const level of levels) {
      const glob = compileGlob(level);
      const next: string[] = [];
      for (const directory of directories) {
        const { leaves, directories: below } = mirror.children(prefix + directory);
        for (const name of new Set([...leaves, ...below]))
          if (glob.matches(name)) next.push(`${directory}/${name}`);
      }
      if (next.length > MAX_ITEMS)
        return { wrong: `for_each = ${JSON.stringify(forEach.glob)} matches more than ${MAX_ITEMS} items` };
      directories = next;
    }
    return sortAsBytes(directories);
  } catch (error) {
    return { wrong: `for_each = ${JSON.stringify(forEach.glob)}: ${messageOf(error)}` };
  }
}

/** Whether a changed key adds or removes an item. */
export function changesItems(
  { prefix, forEach }: Declared,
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
