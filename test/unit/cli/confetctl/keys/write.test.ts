import { expect, test } from 'vitest';
import { toTransactions, transactionLimits } from '../../../../../src/cli/confetctl/keys/write.ts';
import { modifiedAt } from '../../../../../src/proto/index.ts';

test.each([
  [7, 1],
  [8, 1],
  [16, 1],
  [17, 3],
])('each transaction for %i changes has the guard, within the limits', (length, count) => {
  const guard = modifiedAt(Buffer.from('claim'), 1);
  const changes = Array.from({ length }, (_, at) => ({
    key: Buffer.from(`/${at}`),
    before: undefined,
    value: Buffer.of(1),
  }));
  const plan = { changes, unchanged: [], pruned: [], revision: 1, lease: 0n };
  const { writes } = toTransactions(plan, transactionLimits(8, 0), true, [guard]);
  expect(writes).toHaveLength(count);
  for (const { request } of writes) {
    expect(request.compare).toContain(guard);
    expect(request.compare.length).toBeLessThanOrEqual(8);
  }
});
