import { expect, test } from 'vitest';
import { MemberChange_Kind as Kind } from '../../../../../src/proto/generated/member.ts';
import { ConfChangeType } from '../../../../../src/proto/generated/raft.ts';
import { toConfChange } from '../../../../../src/store/cluster/member-change.ts';
import { getMember, isRemoved, listMembers, type Member } from '../../../../../src/store/cluster/members.ts';
import { applyMemberChange } from '../../../../../src/store/member/apply/membership.ts';
import { entry, openStore } from '../../mvcc/harness.ts';

const member = (id: bigint, more: Partial<Member> = {}): Member => ({
  id,
  name: '',
  peerUrls: [`http://10.0.0.${id}:2380`],
  clientUrls: [],
  isLearner: false,
  ...more,
});

function cluster() {
  const store = openStore();
  const change = (kind: Kind, requested: Member) =>
    entry(store, (txn) =>
      applyMemberChange(txn, toConfChange({ id: undefined, requester: undefined, kind, member: requested })),
    );
  change(Kind.ADD, member(1n));
  change(Kind.ADD, member(2n, { name: 'b', clientUrls: ['http://10.0.0.2:2379'], isLearner: true }));
  return { store, change };
}

test('an addition is stored, and passed to raft unchanged', () => {
  const { store, change } = cluster();
  const { accepted, member: added, error } = change(Kind.ADD, member(3n));
  expect(accepted).toMatchObject({ type: ConfChangeType.ADD_NODE, nodeId: 3n });
  expect([added, error]).toEqual([member(3n), undefined]);
  expect(listMembers(store.table('members')).map(({ id }) => id)).toEqual([1n, 2n, 3n]);
});

test('a rejected change reaches raft as a no-op, and leaves the tables unchanged', () => {
  const { store, change } = cluster();
  const before = listMembers(store.table('members'));
  const { accepted, error } = change(Kind.ADD, member(9n, { peerUrls: ['http://10.0.0.1:2380'] }));
  expect(accepted.nodeId).toBe(0n);
  expect(error?.message).toBe('etcdserver: Peer URLs already exists');
  expect(listMembers(store.table('members'))).toEqual(before);
});

test('a promotion and an update preserve the other fields', () => {
  const { store, change } = cluster();
  const known = { name: 'b', clientUrls: ['http://10.0.0.2:2379'] };
  expect(change(Kind.UPDATE, member(2n, { peerUrls: ['http://new:1'] })).member).toEqual(
    // A learner stays one: etcd 3.4 forgets that here.
    member(2n, { ...known, peerUrls: ['http://new:1'], isLearner: true }),
  );
  expect(change(Kind.PROMOTE, member(2n, { peerUrls: [] })).member).toEqual(
    member(2n, { ...known, peerUrls: ['http://new:1'] }),
  );
  expect(getMember(store.table('members'), 2n)?.isLearner).toBe(false);
});

test('a removed ID can never be used again', () => {
  const { store, change } = cluster();
  expect(change(Kind.REMOVE, member(2n, { peerUrls: [] })).member?.name).toBe('b');
  expect(isRemoved(store.table('removedMembers'), 2n)).toBe(true);
  expect(getMember(store.table('members'), 2n)).toBeUndefined();
  expect(change(Kind.ADD, member(2n)).error?.message).toBe('etcdserver: member not found');
  expect(change(Kind.REMOVE, member(2n)).accepted.nodeId).toBe(0n);
});

test('the last voter cannot be removed, even if the leader has accepted the change', () => {
  const { change } = cluster();
  expect(change(Kind.REMOVE, member(1n))).toMatchObject({ accepted: { nodeId: 0n }, member: undefined });
});
