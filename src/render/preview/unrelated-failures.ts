// A file that already fails is judged as a wait would judge it (see `status/concern.ts`).

import { PreviewedFile_Effect as Effect, type PreviewedFile } from '../../proto/generated/render.js';
import { cleanKey, inSubtree } from '../backends/index.js';
import { isInReadSet, itemKeyOf, mayContain, type Provenance, readSetOf } from '../desired/index.js';
import { changesetOf } from '../reconcile/index.js';
import type { PreviewFile } from './previewer.js';
import type { ReadProvenance } from './replaced-files.js';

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
    failing.filter(
      ([dest, file]) =>
        ![file, oldFiles.get(dest) ?? file].some((one) => readsAny(one, known.get(dest), names)),
    ),
  );
  const changing = new Set(
    compared.flatMap(({ dest, effect }) => {
      const file = newFiles.get(dest) ?? oldFiles.get(dest);
      return file === undefined || effect === Effect.UNCHANGED || unread.has(dest)
        ? []
        : changesetOf(file.resource);
    }),
  );
  return new Set(
    [...unread].flatMap(([dest, { resource }]) => (changing.has(changesetOf(resource)) ? [] : dest)),
  );
}

function readsAny(
  { resource, dependencies }: PreviewFile,
  provenance: Provenance | undefined,
  names: readonly string[],
): boolean {
  const item = itemKeyOf(resource);
  const readSet = dependencies && readSetOf(resource.prefix, dependencies);
  return names.some(
    (name) =>
      (item !== undefined && inSubtree(item, name)) ||
      (dependencies?.isAffectedBy(name) === true && isInReadSet(readSet, name)) ||
      (provenance?.readSets?.some((set) => isInReadSet(set, name)) ?? mayContain(resource, name)),
  );
}
