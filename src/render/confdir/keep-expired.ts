import { type Environment, expandVariables } from './environment.js';
import { commonSubtree } from './for-each.js';
import { joinKey, quotedDirectoryOf } from './keys.js';
import type { Fields } from './toml/fields.js';
import type { Resource } from './types.js';

const SETTING = 'keep_expired';

/** Reads `keep_expired`, whose entries are written like those of `keys`. An entry that can have no effect is an error. */
export function readKeepExpired(
  fields: Fields,
  { prefix, subtrees }: Pick<Resource, 'prefix' | 'subtrees'>,
  env: Environment,
): readonly string[] {
  const reject = (problem: string) => fields.error(SETTING, `${SETTING} ${problem}`) ?? [];
  return (fields.strings(SETTING, '["/services/web"]') ?? []).flatMap((written) => {
    const entry = expandVariables(fields, SETTING, written, env)?.replace(/\/\*$/, '');
    if (entry === undefined) return [];
    if (/[*?]/.test(entry))
      return reject(
        `takes directories, not the pattern ${JSON.stringify(written)}: write ${quotedDirectoryOf(entry)}`,
      );
    const directory = joinKey(prefix, entry);
    const common = commonSubtree(directory);
    if (common !== directory && !fields.has('for_each'))
      return reject('has a placeholder, but there is no for_each to fill it in');
    if (!subtrees.some((subtree) => overlaps(commonSubtree(subtree), common)))
      return reject(
        `names ${directory || '/'}, which the template can't read: correct it, or add it to keys`,
      );
    return directory;
  });
}

/** A subtree that ends in `//` selects all keys that begin with the text before that. */
function overlaps(subtree: string, directory: string): boolean {
  const start = subtree.endsWith('//') ? subtree.slice(0, -2) : `${subtree}/`;
  return start.startsWith(`${directory}/`) || `${directory}/`.startsWith(start);
}
