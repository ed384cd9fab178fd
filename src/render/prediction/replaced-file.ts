// The file on disk isn't always what the present keys give: it may be edited, missing, behind its keys, or not yet managed.

import { hasEdit, hasSameWords, type ManagedFile, scopeOf } from '../desired/index.ts';
import { sha256 } from '../disk/index.ts';
import type { PreviewFile } from '../preview/index.ts';

/** What a change would replace at a destination. */
export interface ReplacedFile {
  /** Undefined if there is no file. */
  readonly content: Buffer | undefined;
  /** The new content would overwrite an edit by hand. */
  readonly hasEdit: boolean;
  /** The content may not be rendered from the file's keys, so permission for those doesn't cover it. */
  readonly isForeign: boolean;
  /** The content is foreign, and its mode hides it from other accounts. */
  readonly isSensitive: boolean;
}

/** `oldDigest` is that of the render without the change. The destination of `current` must have just been scanned. */
export function describeReplaced(
  { resource, content, observed }: PreviewFile,
  oldDigest: string | undefined,
  current: ManagedFile | undefined,
): ReplacedFile {
  const file = observed?.file;
  if (file === undefined || content?.equals(file.content) === true)
    return { content: file?.content, hasEdit: false, isForeign: false, isSensitive: false };
  const isForeign = ![oldDigest, current && renderedDigestOf(current)].includes(sha256(file.content));
  // Nothing is lost if the keys get the same change as an emergency edit.
  const isInKeys = current?.emergencyEdit.isKept && content && hasSameWords(file.content, content);
  return {
    content: file.content,
    hasEdit: isForeign && content !== undefined && current !== undefined && hasEdit(current) && !isInKeys,
    isForeign,
    isSensitive: resource.sensitive ?? (isForeign && (file.mode & 0o004) === 0),
  };
}

/** The digest of the applied content, if that is known to be rendered from nothing but the resource's keys. */
function renderedDigestOf({ resource, record, history }: ManagedFile): string | undefined {
  const { applied } = record.value;
  const isFromKeys =
    applied?.scope === scopeOf(resource) && !history.isPrivate && history.totals.succeededAt > 0;
  return isFromKeys ? applied.sha256 : undefined;
}
