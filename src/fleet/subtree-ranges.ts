import { keyRanges, slashlessRanges } from '../backends/index.ts';
import { codeOf, type KeyRange, withoutReserved } from '../lib/index.ts';

/**
 * Calls `read` for each range that a template with these subtrees sees. As the renderer does, it skips the reserved keys,
 * and those without a leading slash that the user may not read.
 */
export async function readSubtreeRanges(
  subtrees: readonly string[],
  read: (range: KeyRange) => Promise<number>,
): Promise<readonly number[]> {
  const readIfAllowed = (range: KeyRange): Promise<number[]> =>
    read(range).then(
      (result) => [result],
      (error: unknown) => {
        if (codeOf(error) === 'permission_denied') return [];
        throw error;
      },
    );
  const results = await Promise.all([
    ...keyRanges(subtrees)
      .flatMap(withoutReserved)
      .map((range) => read(range)),
    ...slashlessRanges(subtrees).map(readIfAllowed),
  ]);
  return results.flat();
}
