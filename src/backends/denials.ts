// A source may deliver its keys without some subtrees that it can't read, so that only their readers fail.

import { compileGlob } from '../lib/index.ts';
import type { Denial, LayerKeys, Source, Subtree } from './source.ts';
import { containsSubtree, outermostSubtrees } from './subtree.ts';

/** The subtrees to ask a source for. An inner one is only needed if the source may deny the one around it. */
export function subtreesToRequest(
  { mayDeny }: Pick<Source, 'mayDeny'>,
  readers: readonly { readonly subtrees: readonly Subtree[] }[],
): readonly Subtree[] {
  const all = readers.flatMap(({ subtrees }) => subtrees);
  return mayDeny === true ? [...new Set(all)].sort() : outermostSubtrees(all);
}

type DeniedKeys = Pick<LayerKeys, 'denials'> & { readonly layers?: readonly LayerKeys[] | undefined };

/** Explains why one of the subtrees couldn't be read; undefined if all of them were. */
export function denialOf(keys: DeniedKeys, subtrees: readonly Subtree[]): string | undefined {
  return denialsIn(keys).findLast(
    ({ subtree, except, isListOnly }) =>
      !isListOnly && subtrees.some((inner) => isWithin([subtree], inner) && !isWithin(except, inner)),
  )?.message;
}

/**
 * Explains why a list may lack entries for a reader of the subtrees; undefined if all are complete. A `glob` has a
 * pattern as its path, and any other list a directory with a final slash.
 */
export function listDenialOf(
  keys: DeniedKeys,
  subtrees: readonly Subtree[],
  lists: Iterable<{ readonly kind: string; readonly path: string }>,
): string | undefined {
  const denials = denialsIn(keys).filter(
    ({ subtree, isListOnly }) => isListOnly && isWithin(subtrees, subtree),
  );
  if (denials.length === 0) return undefined;
  for (const { kind, path } of lists) {
    const denial = denials.find(({ subtree }) =>
      kind === 'glob' ? listsDirectory(path, subtree) : path === `${subtree}/`,
    );
    if (denial !== undefined) return denial.message;
  }
  return undefined;
}

/** Whether a pattern has a wildcard for the names in a directory. */
function listsDirectory(pattern: string, directory: string): boolean {
  const segments = pattern.split('/');
  const depth = directory.split('/').length;
  return (
    /[*?[]/.test(segments[depth] ?? '') && compileGlob(segments.slice(0, depth).join('/')).matches(directory)
  );
}

function denialsIn({ layers, denials = [] }: DeniedKeys): readonly Denial[] {
  return layers?.flatMap((layer) => layer.denials ?? []) ?? denials;
}

/** Whether one of the subtrees selects every key that `inner` selects. */
export function isWithin(subtrees: readonly Subtree[], inner: Subtree): boolean {
  return subtrees.some((outer) => outer === '' || (inner !== '' && containsSubtree(outer, inner)));
}
