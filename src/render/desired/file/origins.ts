import type { Subtree } from '../../../backends/index.ts';
import type { Resource } from '../../confdir/index.ts';
import { type Sensitivity, sharingGroups } from '../sensitive/sensitivity.ts';
import type { ManagedFile } from './managed-file.ts';

/** What files are rendered from, and which of them one program reads together. See `FileOrigins` in server/methods/. */
export function originsOf(
  files: readonly ManagedFile[],
  declared: readonly Resource[],
  sensitivity: Pick<Sensitivity, 'isSensitive'>,
) {
  const names = new Set(declared.map(({ name }) => name));
  // A file may still have an earlier definition. A `for_each` stands for all of its items, because output is kept after
  // the item that it quotes is gone.
  const inUse = files.map(({ resource }) => resource).filter(({ item }) => !item || !names.has(item.of));
  const groups = new Map<string, (readonly Subtree[])[]>();
  for (const resource of new Set([...declared, ...inUse]))
    for (const name of sharingGroups(resource)) groups.getOrInsert(name, []).push(resource.subtrees);
  const originOf = ({ resource, history }: ManagedFile) => ({
    subtrees: resource.subtrees,
    // What may quote a sensitive file is already redacted.
    isPrivate: history.isPrivate && !sensitivity.isSensitive(resource),
    groups: sharingGroups(resource),
    ...(resource.rollout && { rollout: resource.rollout.name }),
  });
  return { files: new Map(files.map((file) => [file.dest, originOf(file)])), groups };
}
