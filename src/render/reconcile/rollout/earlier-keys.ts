/** Loads the keys of a rollout's last good revision, which a new host renders while it may not have the current ones. */

import { type History, Mirror } from '../../../backends/index.ts';
import { messageOf } from '../../../lib/index.ts';
import { type Clock, withDeadline } from '../../../lib/io/index.ts';
import { type Resource, watchedSubtrees } from '../../confdir/index.ts';
import { ItemSet, type KeySnapshot, type ManagedFile } from '../../desired/index.ts';

export interface EarlierKeysDeps {
  readonly clock: Clock;
  readonly history: History | undefined;
  readonly stopping: AbortSignal;
}

export interface EarlierKeys {
  readonly snapshot: KeySnapshot;
  /** The files that existed at that revision. */
  readonly files: readonly ManagedFile[];
}

const LOAD_TIMEOUT_MS = 30_000;

/** `parents` are the group's resources with a `for_each`. Resolves with the reason if the revision can't be rendered. */
export async function loadEarlierKeys(
  revision: number,
  managedFiles: readonly ManagedFile[],
  parents: readonly Resource[],
  { clock, history, stopping }: EarlierKeysDeps,
): Promise<EarlierKeys | string> {
  if (history === undefined) return 'the backend keeps no history';
  const subtrees = [
    ...managedFiles.flatMap(({ resource }) => (resource.item === undefined ? resource.subtrees : [])),
    ...parents.flatMap(({ forEach }) => (forEach === undefined ? [] : watchedSubtrees(forEach))),
  ];
  let keys: Mirror;
  try {
    const load = (signal: AbortSignal) => history.loadAt([...new Set(subtrees)], revision, signal);
    keys = new Mirror(await withDeadline(clock, LOAD_TIMEOUT_MS, stopping, load));
  } catch (error) {
    return messageOf(error);
  }
  const files = managedFiles.filter(
    ({ resource: { item, prefix, absent } }) =>
      !absent && (item === undefined || keys.hasSubtree(prefix + item.key)),
  );
  // Only the current items have files, and the deletion of another one may be what has failed.
  for (const parent of parents) {
    const present = new Set(
      files.flatMap(({ resource: { item } }) => (item?.of === parent.name ? item.key : [])),
    );
    if ([...new ItemSet(parent, keys).items].some((key) => !present.has(key)))
      return `an item of ${parent.name} has been deleted since`;
  }
  return { snapshot: { keys, outages: [] }, files };
}
