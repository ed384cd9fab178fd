import { expect, test } from 'vitest';
import { fillStore, measureDeletion } from './large-deletion.ts';

test('deleting 200 MB, and replaying that, stays under a cap on memory', async () => {
  const store = await fillStore({ keys: 200, valueBytes: 1_000_000, isLeased: false });
  expect(await measureDeletion(store, { kind: 'range', prevKv: false, replays: true })).toBeLessThan(150);
}, 120_000);
