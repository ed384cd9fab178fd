// Finds the keys of a change that no file would read, which are probably misspelled.

import { combinedSubtrees, inSubtrees } from '../../backends/index.ts';
import type { Resource } from '../confdir/index.ts';
import { type ManagedFile, mayContain, nearMisses, readSetOf, soughtPaths } from '../desired/index.ts';
import type { Prediction } from './foresee.ts';
import type { Context } from './request.ts';

const MAX_FAILING = 3;

export interface UnreadKeys {
  readonly unreadKeys: string[];
  readonly nearMisses: string[];
  /** A few files whose failure may hide that they use one of these keys. */
  readonly failing: readonly ManagedFile[];
}

export function findUnreadKeys({ written, files, hidden }: Prediction, { daemon }: Context): UnreadKeys {
  const unread = new Set(written);
  for (const { after, names, readsChange } of files) {
    const { resource, uses, failure } = after;
    if (resource.item !== undefined) unread.delete(resource.prefix + resource.item.key);
    // A file that can't be rendered may read all of its `keys`.
    for (const name of names) if (failure ? readsChange : uses?.reads(name)) unread.delete(name);
  }
  const ofHidden = combinedSubtrees(hidden);
  const unreadKeys = [...unread].filter((name) => !inSubtrees(ofHidden, name));
  if (unreadKeys.length === 0) return { unreadKeys, nearMisses: [], failing: [] };

  const seesUnread = ({ subtrees }: Resource) => unreadKeys.some((name) => inSubtrees(subtrees, name));
  function* paths(): Generator<string> {
    for (const resource of daemon.loader.configuration?.resources ?? [])
      if (!seesUnread(resource)) yield* resource.subtrees;
    for (const { resource, dependencies } of files.map(({ after }) => after))
      yield* soughtPaths(resource, dependencies && readSetOf(resource.prefix, dependencies));
    for (const { resource, reads } of daemon.controller.files)
      if (seesUnread(resource)) yield* soughtPaths(resource, reads.readSets[0]);
  }
  const failing = [...daemon.controller.files.behind].filter(
    ({ resource, reason }) =>
      reason?.code === 'TemplateFailed' && unreadKeys.some((name) => mayContain(resource, name)),
  );
  return { unreadKeys, nearMisses: nearMisses(unreadKeys, paths()), failing: failing.slice(0, MAX_FAILING) };
}
