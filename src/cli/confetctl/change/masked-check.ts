// Keeps the values that a review masks in its list of keys out of what it says about the files.

import { cleanKey, inSubtrees } from '../../../backends/index.ts';
import { byteText, goQuote } from '../../../lib/text/index.ts';
import type { PreviewedFile } from '../../../proto/generated/render.ts';
import { MASK } from '../keys/masking.ts';
import type { PlannedKeyChange } from '../keys/plan.ts';

/** A shorter value would be found in many messages by chance, so it is only masked where it is quoted. */
const MIN_UNQUOTED_LENGTH = 4;

/** If a file reads one of the masked keys, leaves out its diff, and masks their values in its messages. */
export function withoutValues(file: PreviewedFile, masked: readonly PlannedKeyChange[]): PreviewedFile {
  // The daemon has already redacted a sensitive file.
  if (file.sensitive) return file;
  const subtrees = file.keys?.read ?? file.subtrees;
  const read = masked.filter(({ key }) => inSubtrees(subtrees, cleanKey(byteText(key))));
  if (read.length === 0) return file;
  const texts = read
    .flatMap(({ before, value }) => [before?.value ?? [], value ?? []].flat())
    .map((value) => byteText(value))
    .flatMap((value) => [goQuote(value), ...(value.length >= MIN_UNQUOTED_LENGTH ? [value] : [])]);
  const mask = (message: string): string =>
    texts.reduce((rest, text) => rest.replaceAll(text, MASK), message);
  const { diff, problem, skipped, warnings, note, check } = file;
  return {
    ...file,
    ...(diff && { diff: '', sensitive: true }),
    problem: problem && { ...problem, message: mask(problem.message) },
    skipped: skipped && { ...skipped, message: mask(skipped.message) },
    warnings: warnings.map(mask),
    note: note && mask(note),
    check: check && { ...check, detail: mask(check.detail) },
  };
}
