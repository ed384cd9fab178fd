import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Membership, nextConfState } from '../../../../src/store/raft/confchange.ts';
import { Progress } from '../../../../src/store/raft/progress.ts';
import { ADD, ADD_LEARNER, confChange, REMOVE } from './harness.ts';

const LIMITS = { maxInflightMessages: 4, maxInflightBytes: 100 };

/** Up to seven voters and three learners, each with what it has durable. */
const members = fc.record({
  voters: fc.array(fc.nat(20), { minLength: 1, maxLength: 7 }),
  learners: fc.array(fc.nat(20), { maxLength: 3 }),
});

function createMembership({ voters, learners }: { voters: number[]; learners: number[] }): Membership {
  const ids = [...voters, ...learners].map((_, at) => BigInt(at + 1));
  const conf = { voters: ids.slice(0, voters.length), learners: ids.slice(voters.length) };
  const membership = new Membership(conf, LIMITS);
  for (const [at, match] of [...voters, ...learners].entries()) {
    membership.progress.get(BigInt(at + 1))?.acknowledge(match);
  }
  return membership;
}

describe('Membership', () => {
  test('the quorum index is what more than half of the voters have; learners do not affect it', async () => {
    await fc.assert(
      fc.property(members, (sample) => {
        const index = createMembership(sample).quorumMatch();
        const reached = (at: number) =>
          sample.voters.filter((match) => match >= at).length * 2 > sample.voters.length;
        expect(reached(index)).toBe(true);
        expect(reached(index + 1)).toBe(false);
      }),
    );
  });

  test('a departing member has a progress, but is neither in the configuration nor in a quorum', () => {
    const membership = createMembership({ voters: [5, 3], learners: [1] });
    const { confState } = membership;
    membership.setDeparting(new Set([9n]), 5);
    expect(membership.progress.get(9n)?.acknowledge(5)).toBe(true);
    expect([membership.confState, membership.quorumMatch()]).toEqual([confState, 3]);
    membership.setDeparting(new Set(), 5);
    expect([membership.confState, membership.progress.has(9n)]).toEqual([confState, false]);
  });

  test("an acknowledgement never lowers the quorum index, and a learner's never changes it", async () => {
    await fc.assert(
      fc.property(members, fc.nat(9), fc.nat(40), (sample, position, match) => {
        const membership = createMembership(sample);
        const before = membership.quorumMatch();
        membership.progress.get(BigInt(position + 1))?.acknowledge(match);
        const after = membership.quorumMatch();
        expect(after).toBeGreaterThanOrEqual(before);
        if (position >= sample.voters.length) expect(after).toBe(before);
      }),
    );
  });

  test('the quorum check passes if a majority of the voters, including the leader, was active, and then resets', async () => {
    await fc.assert(
      fc.property(members, fc.uniqueArray(fc.nat(9)), (sample, active) => {
        const membership = createMembership(sample);
        for (const at of active) {
          const progress = membership.progress.get(BigInt(at + 1));
          if (progress !== undefined) progress.recentActive = true;
        }
        // Members that were just added count as active.
        expect(membership.checkQuorum(1n)).toBe(true);
        for (const progress of membership.progress.values()) {
          progress.recentActive = active.includes(Number(progress.id) - 1);
        }
        const voters = sample.voters.map((_, at) => at).filter((at) => at === 0 || active.includes(at));
        expect(membership.checkQuorum(1n)).toBe(voters.length * 2 > sample.voters.length);
        expect(membership.checkQuorum(1n)).toBe(sample.voters.length === 1);
      }),
    );
  });

  test('any sequence of changes leaves disjoint voters and learners, at least one voter, and progress for exactly them', async () => {
    const change = fc.record({ type: fc.constantFrom(ADD, ADD_LEARNER, REMOVE), id: fc.bigInt(1n, 6n) });
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 30 }), (changes) => {
        let conf = { voters: [1n], learners: [] as bigint[] };
        const membership = new Membership(conf, LIMITS);
        const matches = new Map<bigint, number>();
        for (const [at, { type, id }] of changes.entries()) {
          const next = nextConfState(conf, confChange(type, id));
          if (next === undefined) {
            expect(conf.voters).toEqual([id]);
            continue;
          }
          conf = next;
          membership.set(conf, at);
          for (const known of matches.keys()) {
            if (![...conf.voters, ...conf.learners].includes(known)) matches.delete(known);
          }
          membership.progress.get(id)?.acknowledge(at + 1);
          if (membership.progress.has(id)) matches.set(id, at + 1);
          expect(conf.voters.length).toBeGreaterThan(0);
          expect(conf.voters.some((voter) => conf.learners.includes(voter))).toBe(false);
          const { voters, learners } = membership.confState;
          expect(new Set(voters)).toEqual(new Set(conf.voters));
          expect(new Set(learners)).toEqual(new Set(conf.learners));
          expect(membership.progress.size).toBe(conf.voters.length + conf.learners.length);
          // Remaining members keep their progress.
          for (const [known, match] of matches) expect(membership.progress.get(known)?.match).toBe(match);
        }
      }),
    );
  });
});

describe('Progress, in any order of events', () => {
  test('0 ≤ match < next, the inflight bounds hold, and match never falls', async () => {
    const event = fc.oneof(
      fc.record({ kind: fc.constant('send' as const), count: fc.nat(3), bytes: fc.nat(60) }),
      fc.record({ kind: fc.constant('ack' as const), index: fc.nat(40) }),
      fc.record({ kind: fc.constant('reject' as const), rejected: fc.nat(40), hint: fc.nat(40) }),
      fc.record({ kind: fc.constant('snapshot' as const), index: fc.nat(40) }),
      fc.constantFrom(
        { kind: 'probe' as const },
        { kind: 'replicate' as const },
        { kind: 'failed' as const },
      ),
    );
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 30 }), fc.array(event, { maxLength: 60 }), (next, events) => {
        const progress = new Progress(2n, next, false, LIMITS);
        for (const step of events) {
          const before = progress.match;
          if (step.kind === 'send') {
            if (progress.paused || progress.inflights.full) continue;
            progress.sent(progress.next - 1 + step.count, step.bytes, 40);
          } else if (step.kind === 'ack') {
            if (progress.acknowledge(step.index) && progress.state === 'replicate') {
              progress.inflights.freeUpTo(step.index);
            }
          } else if (step.kind === 'reject') progress.decreaseTo(step.rejected, step.hint);
          else if (step.kind === 'snapshot') progress.becomeSnapshot(Math.max(step.index, progress.match));
          else if (step.kind === 'probe') progress.becomeProbe();
          else if (step.kind === 'replicate') progress.becomeReplicate();
          else progress.snapshotFailed();
          expect(progress.match).toBeGreaterThanOrEqual(before);
          expect(progress.next).toBeGreaterThan(progress.match);
          expect(progress.inflights.count).toBeLessThanOrEqual(LIMITS.maxInflightMessages);
          if (progress.state !== 'snapshot') expect(progress.pendingSnapshot).toBe(0);
        }
      }),
    );
  });
});
