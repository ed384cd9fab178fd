import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { countLines } from '../../../../../src/render/desired/file/count-lines.ts';

const count = (before: string | undefined, after: string | undefined) =>
  countLines(
    before === undefined ? undefined : Buffer.from(before),
    after === undefined ? undefined : Buffer.from(after),
  );

test('counts lines that only one text has, as often as it has them', () => {
  expect(count('a\nb\nb\n', 'b\na\nc\n')).toEqual({ added: 1, removed: 1 });
  expect(count(undefined, 'a\nb')).toEqual({ added: 2, removed: 0 });
  expect(count('a\n', undefined)).toEqual({ added: 0, removed: 1 });
  expect(count('a\n', 'a')).toEqual({ added: 0, removed: 0 });
  expect(count('a'.repeat(3 * 1024 * 1024), '')).toBeUndefined();
});

test('agrees with a count of all lines', async () => {
  const text = fc.string({ unit: fc.constantFrom('a', 'b', '\n'), maxLength: 6 });
  const linesOf = (whole: string): string[] => (whole === '' ? [] : whole.replace(/\n$/, '').split('\n'));
  await fc.assert(
    fc.property(text, text, text, text, (start, one, other, end) => {
      const [before, after] = [start + one + end, start + other + end];
      const unmatched = linesOf(before);
      let added = 0;
      for (const line of linesOf(after)) {
        if (unmatched.includes(line)) unmatched.splice(unmatched.indexOf(line), 1);
        else added++;
      }
      expect(count(before, after)).toEqual({ added, removed: unmatched.length });
    }),
    { numRuns: 2_000 },
  );
});
