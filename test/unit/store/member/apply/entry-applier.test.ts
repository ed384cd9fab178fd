import { expect, test } from 'vitest';
import type { Entry } from '../../../../../src/proto/generated/raft.ts';
import { EntryApplier, type EntryApplierDeps } from '../../../../../src/store/member/apply/entry-applier.ts';

test('an entry of a newer version halts the member, with advice', () => {
  const applier = new EntryApplier({} as EntryApplierDeps);
  // Field 500 of a request.
  const data = Buffer.from([0xa2, 0x1f, 0x00]);
  const unknown = { index: 9, term: 1, type: 0, data } as Entry;
  expect(() => applier.apply(unknown)).toThrow(
    expect.objectContaining({
      code: 'data_dir',
      message: expect.stringContaining('start a newer one with the same data directory'),
    }),
  );
});
