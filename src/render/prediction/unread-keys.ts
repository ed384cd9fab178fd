// Finds the keys of a change that no file would read, which are probably misspelled.

import { combinedSubtrees, inSubtrees } from '../../backends/index.ts';
import { TEMPLATES_DIRECTORY } from '../../lib/index.ts';
import type { Resource } from '../confdir/index.ts';
import { type ManagedFile, mayContain, nearMisses, readSetOf, soughtPaths } from '../desired/index.ts';
import type { Prediction } from './foresee.ts';
import { type Context, findHidden } from './request.ts';

const MAX_FAILING = 3;

export interface UnreadKeys {
  readonly unreadKeys: string[];
  readonly nearMisses: string[];
  /** A few files that the caller may see, and whose failure may hide that they use one of these keys. */
  readonly failing: readonly ManagedFile[];
}

export async function findUnreadKeys(
  { written, files, hidden }: Prediction,
  { daemon, request }: Context,
): Promise<UnreadKeys> {
  const unread = new Set(written.filter((name) => !name.startsWith(TEMPLATES_DIRECTORY)));
  for (const { after, names, readsChange } of files) {
    if (unread.size === 0) break;
    await daemon.clock.yield();
    const { resource, uses, failure } = after;
    if (resource.item !== undefined) unread.delete(resource.prefix + resource.item.key);
    // A file that can't be rendered may read all of its `keys`.
    for (const name of names)
      if (unread.has(name) && (failure ? readsChange : uses?.reads(name))) unread.delete(name);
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
  const unseen = new Set(
    await findHidden(
      failing.map(({ resource }) => resource),
      request,
    ),
  );
  const shown = failing.filter(({ resource }) => !unseen.has(resource)).slice(0, MAX_FAILING);
  return { unreadKeys, nearMisses: nearMisses(unreadKeys, paths()), failing: shown };
}
