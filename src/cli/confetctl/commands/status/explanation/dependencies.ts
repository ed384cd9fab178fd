/** The paragraph of a file's explanation that lists what its template has read. */
import { oneLine, plural } from '../../../../../lib/text/index.ts';
import type { RenderWhyResponse } from '../../../../../proto/generated/render.ts';

export function dependencyLines(response: RenderWhyResponse): string[] {
  const { known, subtrees, keys, globs, directories, others, hasRevisions } = response;
  if (!known) return [`not rendered yet: every key of ${subtrees.map(describeSubtree).join(', ')} counts`];
  const flags = response.sensitive ? '--limit, --reveal' : '--limit';
  const withRevision = (text: string, label: string, revision: number): string =>
    revision === 0 || !hasRevisions ? text : `${text}${label} ${revision}`;
  const from = (layer: string | undefined): string => (layer ? `  from ${layer}` : '');
  return [
    ...section('keys', flags, keys, ({ key, exists, revision, layer }) =>
      exists ? withRevision(key, '  revision', revision) + from(layer) : `${key}  doesn't exist`,
    ),
    ...section(
      'key patterns',
      flags,
      globs,
      ({ glob, matches, revision, layer }) =>
        withRevision(`${glob}  ${plural(matches, 'key')}`, ', the newest of revision', revision) +
        from(layer),
    ),
    ...section(
      'directories',
      flags,
      directories,
      ({ directory, names }) => `${directory}  ${plural(names, 'name')}`,
    ),
    ...section('besides keys', flags, others, ({ kind, name, state }) =>
      [kind === 'file-exists' ? 'file' : kind, name, ` ${oneLine(state)}`]
        .filter((word) => word !== '')
        .join(' '),
    ),
  ];
}

/** A subtree that ends in `//` stands for all keys that begin with the text before. */
function describeSubtree(subtree: string): string {
  return subtree.endsWith('//') ? `${subtree.slice(0, -2)}*` : `${subtree}/`;
}

function section<T>(
  name: string,
  flags: string,
  list: { readonly count: number; readonly list: readonly T[] } | undefined,
  format: (item: T) => string,
): string[] {
  if (list === undefined || list.count === 0) return [];
  const more = list.count - list.list.length;
  const rest = more > 0 ? [`  and ${more} more (${flags})`] : [];
  return [`${name}: ${list.count}`, ...list.list.map((item) => `  ${format(item)}`), ...rest];
}
