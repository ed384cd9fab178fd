import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import type { Clock } from '../../../../src/lib/io/clock.ts';
import { NodeRandom } from '../../../../src/lib/node/random.ts';
import { SimpleTokens } from '../../../../src/store/auth/simple-tokens.ts';
import type { TokenReplicator } from '../../../../src/store/auth/tokens.ts';

function setUp() {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs } as Clock;
  const tokens = new SimpleTokens({ clock, random: new NodeRandom(), ttlMs: 300_000 });
  const log = { appliedIndex: 1_000_000 } as TokenReplicator;
  const letters = (n: number) =>
    String(n)
      .padStart(16, '0')
      .replace(/\d/g, (digit) => 'abcdefghij'.charAt(Number(digit)));
  const grant = (n: number, user: string) => {
    nowMs += 1;
    const digest = createHash('sha256').update(letters(n)).digest();
    tokens.add({ digest, user, index: n });
  };
  const isValid = (n: number) => tokens.find(`${letters(n)}.${n}`, log) !== undefined;
  return { tokens, letters, grant, isValid };
}

test('the number of tokens is limited, and those in use survive', () => {
  const { grant, isValid } = setUp();
  for (let n = 0; n < 60_000; n++) {
    grant(n, `u${n % 100}`);
    if (n % 1_000 === 0) expect(isValid(0)).toBe(true);
  }
  const valid = Array.from({ length: 60_000 }, (_, n) => isValid(n)).filter(Boolean).length;
  expect(valid).toBeLessThanOrEqual(50_000);
  expect([isValid(0), isValid(1), isValid(59_999)]).toEqual([true, false, true]);
});

test('a user who logs in constantly evicts only their own oldest tokens', () => {
  const { grant, isValid } = setUp();
  grant(0, 'other');
  for (let n = 1; n <= 60_000; n++) grant(n, 'u');
  expect([0, 1, 50_000, 50_001, 60_000].map(isValid)).toEqual([true, false, false, true, true]);
});

test('several requests with a new token all succeed at a member that is behind', async () => {
  const { tokens, letters, grant } = setUp();
  const behind = { appliedIndex: 6, linearizable: async () => {} } as TokenReplicator;
  const found = [1, 2].map(async () => await tokens.find(`${letters(7)}.7`, behind));
  grant(7, 'u');
  expect(await Promise.all(found)).toMatchObject([{ user: 'u' }, { user: 'u' }]);
});
