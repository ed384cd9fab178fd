import type { FileNow } from '../../disk/files.js';
import type { Target } from '../../target/target.js';
import { sha256 } from '../draft.js';

/**
 * The content that the service of a file runs with. That isn't the file in place if somebody has edited it: the service
 * may never have read the edit. Undefined if it isn't known.
 */
export function takenContent(
  { state: { applied }, taken }: Target,
  now: FileNow | undefined,
): Buffer | undefined {
  // Before the first swap, it is whatever was there.
  if (applied === undefined) return now?.content;
  return [now?.content, taken].find((content) => content && sha256(content) === applied.sha256);
}

/** The file to restore if the one that replaces it is refused. */
export function fileToRestore(target: Target, now: FileNow | undefined): FileNow | undefined {
  return now && { ...now, content: takenContent(target, now) ?? now.content };
}
