import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { commonEnds } from '../../../../../src/render/desired/file/common-ends.ts';

test('agrees with a comparison of single bytes, also at the ends of blocks', async () => {
  const run = fc.constantFrom(0, 1, 1023, 1024, 1025, 2048, 3000).map((length) => 'a'.repeat(length));
  const middle = fc.string({ unit: fc.constantFrom('a', 'b'), maxLength: 3 });
  await fc.assert(
    fc.property(run, middle, middle, run, (start, one, other, end) => {
      const [a, b] = [start + one + end, start + other + end];
      const shorter = Math.min(a.length, b.length);
      let [head, tail] = [0, 0];
      while (head < shorter && a[head] === b[head]) head++;
      while (head + tail < shorter && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
      expect(commonEnds(Buffer.from(a), Buffer.from(b))).toEqual({ head, tail });
    }),
    { numRuns: 500 },
  );
});
