import { expect, test } from 'vitest';
import { etcdError } from '../../../../../src/lib/etcd-errors.js';
import { PutRequest } from '../../../../../src/proto/generated/etcd_rpc.js';
import { ANONYMOUS } from '../../../../../src/store/auth/types.js';
import { Proposals } from '../../../../../src/store/member/consensus/proposals.js';

const kind = { $case: 'put', value: PutRequest.fromPartial({ key: Buffer.from('a') }) } as const;

function started() {
  const proposals = new Proposals({ member: 1n, boot: 1 }, 7_000);
  const clock = { monotonicMs: () => 0, wallMs: () => 1 };
  const propose = () => proposals.register(kind, ANONYMOUS, 0, clock);
  return { proposals, propose };
}

test('a proposal can be awaited before and after its outcome is known', async () => {
  const { proposals, propose } = started();
  const [early, late, refused] = [propose(), propose(), propose()];
  const answer = (async () => await early)();
  await Promise.resolve();
  for (const proposal of [early, late]) proposals.take(proposals.idOf(proposal))?.succeed(proposal.sequence);
  proposals.refuse(refused, etcdError('noSpace'));
  expect([await answer, await late]).toEqual([early.sequence, late.sequence]);
  await expect((async () => await refused)()).rejects.toThrow('database space exceeded');
});

test('a proposal keeps its place however many come and go meanwhile', () => {
  const { proposals, propose } = started();
  const patient = [propose(), propose(), propose()];
  const others = Array.from({ length: 3_000 }, () => {
    const proposal = propose();
    const id = proposals.idOf(proposal);
    return proposals.take(id) === proposal && proposals.take(id) === undefined;
  });
  expect(new Set(others)).toEqual(new Set([true]));
  for (const proposal of patient) expect(proposals.take(proposals.idOf(proposal))).toBe(proposal);
  expect([proposals.size, proposals.bytes]).toEqual([0, 0]);
});

test('all of very many proposals get an outcome', () => {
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
