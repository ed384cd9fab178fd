import { expect, test } from 'vitest';
import { diffValues, invertDiff, parseUnifiedDiff } from '../../../../src/ui/model/diff.ts';

test('a unified diff becomes lines, with a rule between distant changes', () => {
  const diff = `--- a/x
+++ b/x
@@ -1,2 +1,2 @@
 same
--- old
+new
@@ -9,1 +9,1 @@
-end
\\ No newline at end of file
+end
`;
  expect(parseUnifiedDiff(diff)).toEqual([
    { tag: 'span', text: 'same' },
    { tag: 'del', text: '-- old' },
    { tag: 'ins', text: 'new' },
    { tag: 'hr', text: '' },
    { tag: 'del', text: 'end' },
    { tag: 'ins', text: 'end' },
  ]);
});

test('inverting the diff that restores a file gives the diff of the manual edit', () => {
  const line = (tag: 'span' | 'del' | 'ins', text: string) => ({ tag, text });
  const restored = [
    line('span', 'a'),
    line('del', 'mine'),
    line('ins', '1'),
    line('ins', '2'),
    line('span', 'b'),
  ];
  expect(invertDiff(restored).map(({ tag, text }) => `${tag} ${text}`)).toEqual([
    'span a',
    'del 1',
    'del 2',
    'ins mine',
    'span b',
  ]);
});

test('a change of a long value shows only the lines that differ, and a few around them', () => {
  const shown = (old: string | undefined, text: string) =>
    diffValues(old, text).map((line) => `${line.tag} ${line.text}`);
  const lines = (middle: string) => `1\n2\n3\n4\n${middle}\n6`;
  expect(shown(lines('a'), lines('b\nc'))).toEqual([
    'span 2',
    'span 3',
    'span 4',
    'del a',
    'ins b',
    'ins c',
    'span 6',
  ]);
  expect(shown(undefined, 'new')).toEqual(['ins new']);
  expect(shown('a\na', 'a')).toEqual(['span a', 'del a']);
  const same = 'same\n'.repeat(50);
  const changed = shown(`a\n${same}b`, `c\n${same}d`).filter((line) => line !== 'span same');
  expect(changed).toEqual(['del a', 'ins c', 'hr ', 'del b', 'ins d']);
  expect(shown('a\n'.repeat(999), 'b\n'.repeat(999))).toHaveLength(2_000);
});
