// The file on disk isn't always what the current keys give: it may be edited, missing, behind its keys, or not yet managed.

import { cleanKey } from '../../backends/index.ts';
import { groupBy } from '../../lib/index.ts';
import { hasSameWords, type Provenance } from '../desired/index.ts';
import { sha256 } from '../disk/index.ts';
import { changesetOf } from '../reconcile/index.ts';
import type { PreviewFile } from './previewer.ts';

/** Asks the daemon about destinations. See `Renderer.provenance`. */
export type ReadProvenance = (dests: readonly string[]) => Promise<ReadonlyMap<string, Provenance>>;

/** What a change would replace at a destination. */
export interface ReplacedFile {
  /** Undefined if there is no file. */
  readonly content: Buffer | undefined;
  /** The new content would overwrite an edit by hand. */
  readonly hasEdit: boolean;
  /** The content may not be rendered from the file's keys, so permission for those doesn't cover it. */
  readonly isForeign: boolean;
  /** The daemon knows the file to be sensitive, or the content is foreign and its mode hides it from other accounts. */
  readonly isSensitive: boolean;
}

/** Finds the destinations that a change of `keys` concerns, and that don't have the old render. */
export async function findReplacedFiles(
  oldFiles: ReadonlyMap<string, PreviewFile>,
  newFiles: ReadonlyMap<string, PreviewFile>,
  keys: readonly { readonly key: string }[],
  readProvenance: ReadProvenance,
): Promise<ReadonlyMap<string, ReplacedFile>> {
  const files = [...newFiles.values()];
  const names = keys.map(({ key }) => cleanKey(key));
  const changesets = groupBy(files, ({ resource }) => changesetOf(resource));
  const readsKeys = ({ dependencies }: PreviewFile) => names.some((name) => dependencies?.isAffectedBy(name));
  const removed = [...oldFiles.values()]
    .filter(({ resource }) => !newFiles.has(resource.dest))
    .map((file) => ({ ...file, content: undefined }));
  const replaced = [...files, ...removed].filter(({ resource, content, observed }) => {
    if (observed === undefined) return false;
    const [onDisk, oldContent] = [observed.file?.content, oldFiles.get(resource.dest)?.content];
    if (onDisk && oldContent?.equals(onDisk)) return false;
    if (content === undefined) return onDisk !== undefined && !newFiles.has(resource.dest);
    if (oldContent?.equals(content) !== true) return true;
    // The daemon repairs each file that it renders again, even if the result is the same.
    return resource.onDrift === 'repair' && changesets.get(changesetOf(resource))?.some(readsKeys) === true;
  });
  const existing = replaced.flatMap(({ resource, observed }) => (observed?.file ? resource.dest : []));
  const known = existing.length === 0 ? undefined : await readProvenance(existing);
  return new Map(
    replaced.map((file) => [file.resource.dest, describe(file, known?.get(file.resource.dest))]),
  );
}

function describe(
  { resource, content, observed }: PreviewFile,
  provenance: Provenance | undefined,
): ReplacedFile {
  const file = observed?.file;
  const differs = file !== undefined && content?.equals(file.content) !== true;
  const isForeign = differs && sha256(file.content) !== provenance?.renderedSha256;
  // Nothing is lost if the keys get the same change as an emergency edit.
  const isInKeys = provenance?.isEditKept === true && file && content && hasSameWords(file.content, content);
  return {
    content: file?.content,
    hasEdit: differs && content !== undefined && provenance?.hasEdit === true && !isInKeys,
    isForeign,
    isSensitive:
      differs &&
      (resource.sensitive ?? (provenance?.isSensitive === true || (isForeign && (file.mode & 0o004) === 0))),
  };
}
