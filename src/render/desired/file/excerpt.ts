import { ownedBytes } from '../../../lib/index.ts';
import { commonEnds } from './common-ends.ts';

/** The lines of a file that a change concerns, with some around them. */
export interface Excerpt {
  /** Number of lines before them. */
  readonly skipped: number;
  /** Undefined if there is no file. */
  readonly before: Buffer | undefined;
  readonly after: Buffer | undefined;
  /** Whether the file was sensitive at the time. */
  readonly isSensitive: boolean;
  /** Whether `before` is anything but what confetd has rendered from the file's present `keys`. */
  readonly isForeign: boolean;
}

/** Larger files aren't compared, and larger excerpts aren't kept: there may be ten thousand files. */
const MAX_FILE_BYTES = 1024 * 1024;
const MAX_BYTES = 16 * 1024;
/** Lines to keep around a change. */
const CONTEXT = 3;
const NEWLINE = 10;
const NOTHING = Buffer.alloc(0);

/** Cuts two versions of a file down to the part in which they differ. Undefined if it is too large. */
export function excerptOf(
  before: Buffer | undefined,
  after: Buffer | undefined,
  isSensitive = false,
  isForeign = false,
): Excerpt | undefined {
  const [was, is] = [before ?? NOTHING, after ?? NOTHING];
  if (Math.max(was.length, is.length) > MAX_FILE_BYTES) return undefined;
  const { head, tail } = commonEnds(was, is);

  // The start of the first line that differs, and then of those before it.
  let start = head + 1;
  for (let line = 0; line <= CONTEXT && start > 0; line++)
    start = start === 1 ? 0 : was.lastIndexOf(NEWLINE, start - 2) + 1;
  let rest = tail;
  for (let line = 0; line <= CONTEXT && rest > 0; line++) {
    const at = was.indexOf(NEWLINE, was.length - rest);
    rest = at === -1 ? 0 : was.length - at - 1;
  }
  if (Math.max(was.length, is.length) - rest - start > MAX_BYTES) return undefined;

  let skipped = 0;
  for (let at = was.indexOf(NEWLINE); at !== -1 && at < start; at = was.indexOf(NEWLINE, at + 1)) skipped++;
  const part = (text: Buffer | undefined) => text && ownedBytes(text.subarray(start, text.length - rest));
  return { skipped, before: part(before), after: part(after), isSensitive, isForeign };
}
