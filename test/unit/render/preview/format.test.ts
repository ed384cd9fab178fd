import { expect, test } from 'vitest';
import type { Difference } from '../../../../src/render/preview/compare.ts';
import { formatDifferences } from '../../../../src/render/preview/format.ts';

test('equal diffs are grouped on a terminal, but not in a patch', () => {
  const differences = Array.from(
    { length: 20 },
    (_, index): Difference => ({
      dest: `/t/${index}`,
      resource: 't',
      status: 'would change',
      attributes: index === 9 ? ['mode 0644 → 0600'] : [],
      diff: `--- a/t/${index}\n+++ b/t/${index}\n@@ -1,2 +1,2 @@\n name ${index}\n-a\n+b\n`,
      keys: [],
      moreKeys: 0,
    }),
  );
  const shown = formatDifferences(differences, { color: false, isTerminal: true });
  expect(shown.match(/^--- .*/gm)).toEqual(['--- a/t/0', '--- a/t/9']);
  expect(shown).toContain('# the same in 18 more files: /t/1, /t/2, /t/3 and 15 more');
  expect(formatDifferences(differences, { color: false, isTerminal: false }).match(/^--- /gm)).toHaveLength(
    20,
  );
});
