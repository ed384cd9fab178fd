import { expect, test } from 'vitest';
import { etcdError } from '../../../../../src/lib/etcd-errors.ts';
import { PutRequest } from '../../../../../src/proto/generated/etcd_rpc.ts';
import { ANONYMOUS } from '../../../../../src/store/auth/types.ts';
import { PendingProposals } from '../../../../../src/store/member/consensus/proposals.ts';

const kind = { $case: 'put', value: PutRequest.fromPartial({ key: Buffer.from('a') }) } as const;

function started() {
  const proposals = new PendingProposals({ member: 1n, boot: 1 }, 7_000);
  const clock = { monotonicMs: () => 0, wallMs: () => 1 };
  const propose = () => proposals.register(kind, ANONYMOUS, 0, clock);
  return { proposals, propose };
}

test('a proposal can be awaited before and after its outcome is known', async () => {
  const { proposals, propose } = started();
  const [early, late, rejected] = [propose(), propose(), propose()];
  const result = (async () => await early)();
  await Promise.resolve();
  for (const proposal of [early, late])
    proposals.remove(proposals.idOf(proposal))?.resolve(proposal.sequence);
  proposals.fail(rejected, etcdError('noSpace'));
  expect([await result, await late]).toEqual([early.sequence, late.sequence]);
  await expect((async () => await rejected)()).rejects.toThrow('database space exceeded');
});

test('a pending proposal keeps its slot while the ring wraps around', () => {
  const { proposals, propose } = started();
  const longPending = [propose(), propose(), propose()];
  const others = Array.from({ length: 3_000 }, () => {
    const proposal = propose();
    const id = proposals.idOf(proposal);
    return proposals.remove(id) === proposal && proposals.remove(id) === undefined;
  });
  expect(new Set(others)).toEqual(new Set([true]));
  for (const proposal of longPending) expect(proposals.remove(proposals.idOf(proposal))).toBe(proposal);
  expect([proposals.size, proposals.bytes]).toEqual([0, 0]);
});

test('the ring grows, and all proposals time out', () => {
  const { proposals, propose } = started();
  const failed = new Set<number>();
  const all = Array.from({ length: 5_000 }, propose);
  for (const proposal of all)
    proposal.then(
      () => undefined,
      () => failed.add(proposal.sequence),
    );
  expect(proposals.size).toBe(5_000);
  proposals.expire(6_999);
  expect(failed.size).toBe(0);
  proposals.expire(7_000);
  expect([failed.size, proposals.size]).toEqual([5_000, 0]);
});
