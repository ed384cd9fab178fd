import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { hasQuorum, majority, quorumIndex, voteResult } from '../../../../src/store/raft/quorum.ts';

const ids = fc.uniqueArray(fc.bigInt(1n, 12n), { maxLength: 9 });

describe('quorum', () => {
  test('the quorum index is the highest that a majority has reached', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(20), { minLength: 1, maxLength: 9 }), (matches) => {
        const reached = (index: number) =>
          matches.filter((match) => match >= index).length * 2 > matches.length;
        const index = quorumIndex(matches);
        expect(reached(index)).toBe(true);
        expect(reached(index + 1)).toBe(false);
      }),
    );
  });

  test('without voters nothing is reached, won or confirmed', () => {
    expect(quorumIndex([])).toBe(0);
    expect(voteResult(new Set(), new Map())).toBe('lost');
    expect(hasQuorum(new Set(), new Set([1n]))).toBe(false);
  });

  test('does not modify its argument', () => {
    const matches = [1, 5, 3];
    expect(quorumIndex(matches)).toBe(3);
    expect(matches).toEqual([1, 5, 3]);
  });

  test('any two majorities overlap, also of configurations that differ in one voter', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 100 }), (voters) => {
        expect(2 * majority(voters)).toBeGreaterThan(voters);
        expect(majority(voters) + majority(voters + 1)).toBeGreaterThan(voters + 1);
        expect(2 * (majority(voters) - 1)).toBeLessThanOrEqual(voters);
      }),
    );
  });

  test('an election is decided exactly when the outstanding votes cannot change it; non-voters do not count', async () => {
    await fc.assert(
      fc.property(ids, fc.array(fc.tuple(fc.bigInt(1n, 12n), fc.boolean())), (voters, cast) => {
        const votes = new Map(cast);
        const granted = voters.filter((id) => votes.get(id) === true).length;
        const open = voters.filter((id) => !votes.has(id)).length;
        const wins = (count: number) => count * 2 > voters.length;
        const expected = wins(granted) ? 'won' : wins(granted + open) ? 'pending' : 'lost';
        expect(voteResult(new Set(voters), votes)).toBe(expected);
      }),
    );
  });

  test('a set of members is a quorum when it holds more than half of the voters', async () => {
    await fc.assert(
      fc.property(ids, ids, (voters, members) => {
        const count = voters.filter((id) => members.includes(id)).length;
        expect(hasQuorum(new Set(voters), new Set(members))).toBe(count * 2 > voters.length);
      }),
    );
  });
});
