import { keyRanges, slashlessRanges } from '../backends/index.ts';
import { type KeyRange, undefinedFor, withoutReserved } from '../lib/index.ts';

/**
 * Calls `read` for each range that a template with these subtrees sees. As the renderer does, it skips the reserved keys,
 * and those without a leading slash that the user may not read.
 */
export async function readSubtreeRanges(
  subtrees: readonly string[],
  read: (range: KeyRange) => Promise<number>,
): Promise<readonly number[]> {
  const results = await Promise.all([
    ...keyRanges(subtrees)
      .flatMap(withoutReserved)
      .map((range) => read(range)),
    ...slashlessRanges(subtrees).map((range) => read(range).catch(undefinedFor('permission_denied'))),
  ]);
  return results.filter((result) => result !== undefined);
}
