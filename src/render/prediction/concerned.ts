// Selects the files that a change concerns, by the same index that marks them dirty once it is stored.

import { inSubtree, type Mirror, textPrefix } from '../../backends/index.ts';
import { firstIndex, TEMPLATES_DIRECTORY } from '../../lib/index.ts';
import type { Resource } from '../confdir/index.ts';
import type { DaemonParts } from '../daemon/index.ts';
import { type Definition, decidingSubtrees, type ManagedFile, skippedItem } from '../desired/index.ts';
import type { PredictedProblem } from './problem.ts';

export interface ConcernedFile {
  readonly definition: Definition;
  /** Undefined if the change would create the file. */
  readonly current: ManagedFile | undefined;
  /** The keys of the change that it may read. */
  readonly names: readonly string[];
}

export interface Concerned {
  readonly files: readonly ConcernedFile[];
  /** About the items of a `for_each` that would get no file, or keep theirs. */
  readonly problems: readonly PredictedProblem[];
}

/** `keys` are the daemon's present ones, in which `names` have changed. */
export async function findConcerned(
  keys: Mirror,
  names: ReadonlySet<string>,
  { clock, controller, definitions, expansion, loader }: DaemonParts,
): Promise<Concerned> {
  const found = new Map<string, ConcernedFile>();
  // A file gets an edit only when its group is idle, so its own definition may be an earlier one.
  const add = (current: ManagedFile, read: readonly string[], isNeeded = read.length > 0): void => {
    const definition = isNeeded ? definitions.get(current.dest) : undefined;
    if (definition !== undefined && !definition.resource.absent && !found.has(current.dest))
      found.set(current.dest, { definition, current, names: read });
  };
  const namesFor = namesBySubtree(names);
  for (const [file, candidates] of controller.files.candidates(names)) {
    const rendered = new Set(file.reads.needsRender(candidates));
    const read = [...candidates].filter((name) => rendered.has(name) || file.reads.mayRead(name));
    // Another version of its template may read other keys.
    const hasNewTemplate = read.some((name) => name.startsWith(TEMPLATES_DIRECTORY));
    add(file, hasNewTemplate ? [...new Set([...read, ...namesFor(file.resource)])] : read);
  }
  // An earlier change or an edit may make these read other keys.
  const behind = [...controller.files.behind];
  for (const file of [...controller.awaitingRedefinition(names), ...behind.filter(isPending)])
    add(file, namesFor(definitions.get(file.dest)?.resource ?? file.resource));
  // The index lacks the keys that a file may only have on disk.
  for (const file of behind)
    if (file.reason !== undefined && !file.reads.areKnown)
      add(
        file,
        namesFor(file.resource).filter((name) => file.reads.mayRead(name)),
      );

  const known = new Set(loader.errors.map(({ message }) => message));
  const items = await expansion.tryChange(keys, names);
  for (const dest of items?.removed ?? []) found.delete(dest);
  for (const resource of items?.resources ?? []) {
    await clock.yield();
    const definition = await definitions.of(resource);
    const current = controller.files.get(resource.dest);
    const isNew = current === undefined || current.resource.absent;
    if (!isNew || !resource.absent)
      found.set(resource.dest, {
        definition,
        current: isNew ? undefined : current,
        names: namesFor(resource),
      });
  }
  // A `[[group]]` is swapped as a whole.
  const groups = new Set(
    [...found.values()].flatMap(({ definition }) => definition.resource.groupName ?? []),
  );
  if (groups.size > 0)
    for (const file of controller.files)
      if (groups.has(file.resource.groupName ?? '') && !items?.removed.includes(file.dest))
        add(file, [], true);

  const written = [...names].filter((name) => keys.get(name) !== undefined);
  const skipped = expansion.parents.flatMap((parent) =>
    written.flatMap((name) => skippedItem(parent, name)?.message ?? []),
  );
  const errors = (items?.errors ?? []).map(({ message }) => message).filter((text) => !known.has(text));
  return {
    files: [...found.values()],
    problems: [
      ...errors.map((message) => ({ reason: { code: 'ConfigInvalid' }, message })),
      ...[...new Set(skipped)].map((message) => ({ reason: { code: 'KeysSkipped' }, message })),
    ],
  };
}

/** Whether the daemon has yet to apply a stored change to a file. */
export function isPending({ pendingRevision }: ManagedFile): boolean {
  return pendingRevision !== undefined;
}

/** Returns a function that selects the names which a resource can see. Thousands of items may come with one change. */
export function namesBySubtree(names: Iterable<string>): (resource: Resource) => readonly string[] {
  const sorted = [...names].sort();
  const within = (subtree: string): readonly string[] => {
    const start = textPrefix(subtree) ?? subtree;
    const from = firstIndex(sorted, (name) => name >= start);
    const to = firstIndex(sorted, (name) => name > start && !name.startsWith(start));
    return sorted.slice(from, to).filter((name) => inSubtree(subtree, name));
  };
  const known = new Map<string, readonly string[]>();
  return (resource) => {
    const subtrees = decidingSubtrees(resource);
    return known.getOrInsertComputed(subtrees.join('\0'), () => [...new Set(subtrees.flatMap(within))]);
  };
}
