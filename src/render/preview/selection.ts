import { basename, relative, resolve } from 'node:path';
import { ConfetdError } from '../../lib/index.js';
import { truncatedList } from '../../lib/text/index.js';
import type { Resource } from '../confdir/index.js';

/** Maximum number of candidates that an error lists. */
const MAX_NAMED = 20;

/**
 * Selects resources by destination (absolute, or relative to `cwd`) or by conf.d file (its path, its path below conf.d,
 * or the resource's name). Without words, all resources are selected. Fails with `usage` if a word matches nothing.
 */
export function selectResources(
  words: readonly string[],
  resources: readonly Resource[],
  { confdir, cwd }: { readonly confdir: string; readonly cwd: string },
): (resource: Resource) => boolean {
  if (words.length === 0) return () => true;
  const directory = resolve(confdir, 'conf.d');
  const picks = (word: string, { dest, position, name }: Resource): boolean => {
    const path = resolve(cwd, word);
    const file = position.file;
    const names = [name, name.replace(/[#[].*$/s, ''), relative(directory, file)];
    return path === dest || path === resolve(cwd, file) || names.includes(word);
  };
  for (const word of words) {
    if (resources.some((resource) => picks(word, resource))) continue;
    throw new ConfetdError(
      'usage',
      `${word} is neither a destination nor a file of conf.d: ${candidates(resources)}`,
    );
  }
  return (resource) => words.some((word) => picks(word, resource));
}

function candidates(resources: readonly Resource[]): string {
  if (resources.length === 0) return 'there are no resources';
  const lines = resources.map(({ dest, position }) => `${dest} (${basename(position.file)})`);
  return `expected one of ${truncatedList(lines, MAX_NAMED)}`;
}
