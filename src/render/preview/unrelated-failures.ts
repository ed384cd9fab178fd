// Keeps an old failure from failing the preview of a change that has nothing to do with it, as `FileReads` does for a
// wait. For example, a file has `keys = ["/web"]`, reads only `/web/port`, and fails because that key is missing. The
// preview of `put /web/owner` renders the file, and sees it fail, but the failure is unrelated.

import { cleanKey, inSubtree } from '../../backends/index.ts';
import { PreviewedFile_Effect as Effect, type PreviewedFile } from '../../proto/generated/render.ts';
import type { Resource } from '../confdir/index.ts';
import { isInReadSet, itemKeyOf, mayContain, type Provenance, readSetOf } from '../desired/index.ts';
import { changesetOf } from '../reconcile/index.ts';
import type { PreviewFile } from './previewer.ts';
import type { ReadProvenance } from './replaced-files.ts';

/**
 * The destinations that fail with and without a change, read none of its keys, and hold back no file of their `[[group]]`
 * that it changes. `compared` are the files that the change would otherwise report.
 */
export async function findUnrelatedFailures(
  compared: readonly PreviewedFile[],
  oldFiles: ReadonlyMap<string, PreviewFile>,
  newFiles: ReadonlyMap<string, PreviewFile>,
  keys: readonly { readonly key: string }[],
  readProvenance: ReadProvenance,
): Promise<ReadonlySet<string>> {
  const failing = [...newFiles].filter(([dest, { failure }]) => failure && oldFiles.get(dest)?.failure);
  if (failing.length === 0) return new Set();
  const names = keys.map(({ key }) => cleanKey(key));
  const known = await readProvenance(failing.map(([dest]) => dest));
  const unread = new Map(
    failing.filter(([dest, file]) => {
      const renders = [file, oldFiles.get(dest) ?? file];
      return !renders.some((render) => readsAny(render, known.get(dest), names));
    }),
  );
  // A `[[group]]` is swapped as a whole, so a failing file matters after all if the change alters another of its group.
  const altered = compared
    .filter(({ dest, effect }) => effect !== Effect.UNCHANGED && !unread.has(dest))
    .flatMap(({ dest }) => newFiles.get(dest) ?? oldFiles.get(dest) ?? []);
  const alteredChangesets = new Set(altered.map(({ resource }) => changesetOf(resource)));
  const unrelated = [...unread].filter(([, { resource }]) => !alteredChangesets.has(changesetOf(resource)));
  return new Set(unrelated.map(([dest]) => dest));
}

/**
 * The destinations that have timed out in the daemon without reading any of the keys. With the change, each of them
 * would take its whole timeout again, only to turn out unrelated.
 */
export async function findUnrelatedTimeouts(
  resources: readonly Resource[],
  keys: readonly { readonly key: string }[],
  readProvenance: ReadProvenance,
): Promise<ReadonlySet<string>> {
  const single = resources.filter(({ groupName }) => groupName === undefined);
  const names = keys.map(({ key }) => cleanKey(key));
  const known = await readProvenance(single.map(({ dest }) => dest));
  const unrelated = single.filter((resource) => {
    const provenance = known.get(resource.dest);
    return provenance?.hasTimedOut && !readsAny({ resource, dependencies: undefined }, provenance, names);
  });
  return new Set(unrelated.map(({ dest }) => dest));
}

/** One of the keys belongs to the file's `for_each` item, was read by this render, or may be in the file on disk. */
function readsAny(
  { resource, dependencies }: Pick<PreviewFile, 'resource' | 'dependencies'>,
  provenance: Provenance | undefined,
  names: readonly string[],
): boolean {
  const item = itemKeyOf(resource);
  const readSet = dependencies && readSetOf(resource.prefix, dependencies);
  const isOfItem = (name: string): boolean => item !== undefined && inSubtree(item, name);
  // The read set lacks keys that only show that a directory exists, but may be coarser than the lookups.
  const isRead = (name: string): boolean =>
    dependencies?.isAffectedBy(name) === true && isInReadSet(readSet, name);
  // Unless a daemon knows what the file was made from, it may contain any of its `keys`.
  const mayBeOnDisk = (name: string): boolean =>
    provenance?.readSets?.some((set) => isInReadSet(set, name)) ?? mayContain(resource, name);
  return names.some((name) => isOfItem(name) || isRead(name) || mayBeOnDisk(name));
}
