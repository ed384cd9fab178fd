// The file on disk isn't always what the present keys give: it may be edited, missing, behind its keys, or not yet managed.

import { hasSameWords, type Provenance } from '../desired/index.ts';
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

/** `oldDigest` is that of the render without the change. */
export function describeReplaced(
  { resource, content, observed }: PreviewFile,
  oldDigest: string | undefined,
  provenance: Provenance | undefined,
): ReplacedFile {
  const file = observed?.file;
  if (file === undefined || content?.equals(file.content) === true)
    return { content: file?.content, hasEdit: false, isForeign: false, isSensitive: false };
  const isForeign = ![oldDigest, provenance?.renderedSha256].includes(sha256(file.content));
  // Nothing is lost if the keys get the same change as an emergency edit.
  const isInKeys = provenance?.isEditKept === true && content && hasSameWords(file.content, content);
  return {
    content: file.content,
    hasEdit: isForeign && content !== undefined && provenance?.hasEdit === true && !isInKeys,
    isForeign,
    isSensitive: resource.sensitive ?? (isForeign && (file.mode & 0o004) === 0),
  };
}
