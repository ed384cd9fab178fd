import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PendingRevisions } from '../../../../../src/render/desired/file/file-set.ts';

test('PendingRevisions knows the oldest revision after any change', async () => {
  const revision = fc.oneof(fc.nat(5), fc.constantFrom(Number.POSITIVE_INFINITY, undefined));
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(4), revision), { maxLength: 40 }), (edits) => {
      const pending = new PendingRevisions<number>();
      const model = new Map<number, number>();
      for (const [file, from] of edits) {
        if (from === undefined) for (const all of [pending, model]) all.delete(file);
        else for (const all of [pending, model]) all.set(file, from);
        expect(pending.oldest).toBe(Math.min(...model.values()));
      }
    }),
  );
});
