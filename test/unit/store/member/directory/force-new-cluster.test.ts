import { expect, test } from 'vitest';
import { isSameHistory } from '../../../../../src/lib/store-history.ts';
import { MemberChange_Kind as Kind } from '../../../../../src/proto/generated/member.ts';
import {
  ConfChange,
  type ConfState,
  type Entry,
  EntryType,
} from '../../../../../src/proto/generated/raft.ts';
import { toConfChange } from '../../../../../src/store/cluster/member-change.ts';
import { listMembers, type Member } from '../../../../../src/store/cluster/members.ts';
import { applyMemberChange } from '../../../../../src/store/member/apply/membership.ts';
import { forceNewCluster } from '../../../../../src/store/member/directory/force-new-cluster.ts';
import type { Store } from '../../../../../src/store/mvcc/store.ts';
import { nextConfState } from '../../../../../src/store/raft/confchange.ts';
import { MEMBER_REMOVED } from '../../../../support/messages.ts';
import { openStore } from '../../mvcc/harness.ts';
import { createLog, machine, openLog, state } from '../../wal/harness.ts';

const member = (id: bigint, isLearner = false): Member => ({
  id,
  name: `m${id}`,
  peerUrls: [`http://10.0.0.${id}:2380`],
  clientUrls: [],
  isLearner,
});

function change(index: number, kind: Kind, target: Member, term = 1): Entry {
  const conf = toConfChange({ id: undefined, requester: undefined, kind, member: target });
  return { type: EntryType.CONF_CHANGE, term, index, data: Buffer.from(ConfChange.encode(conf).finish()) };
}

const write = (index: number, term = 1): Entry => ({
  type: EntryType.NORMAL,
  term,
  index,
  data: Buffer.from(`write ${index}`),
});

/** Applies entries to the tables and to raft's configuration. */
function apply(store: Store, conf: ConfState, entries: readonly Entry[]): ConfState {
  for (const { type, index, term, data } of entries) {
    const txn = store.begin();
    if (type === EntryType.CONF_CHANGE) {
      const { accepted } = applyMemberChange(txn, ConfChange.decode(data));
      const next = nextConfState(conf, accepted);
      if (next === undefined) throw new Error('a configuration without a voter');
      conf = next;
    }
    txn.end(index, term);
  }
  return conf;
}

/** A member whose log holds `entries`, of which the first `applied` are in its state. */
async function directory(entries: readonly Entry[], applied: number, commit: number) {
  const disk = await machine();
  const created = await createLog(disk);
  await created.append(entries, state(entries.at(-1)?.term ?? 1, commit, 2n));
  await created.close();
  const store = openStore();
  const conf = apply(store, { voters: [], learners: [] }, entries.slice(0, applied));
  const { wal, contents } = await openLog(disk, applied);
  return { disk, store, conf, wal, contents };
}

const THREE = [
  change(1, Kind.ADD, member(1n)),
  change(2, Kind.ADD, member(2n)),
  change(3, Kind.ADD, member(3n)),
];
const self = { memberId: 1n };

test('all other members are removed', async () => {
  const { disk, store, conf, wal, contents } = await directory([...THREE, write(4)], 4, 4);
  const forced = await forceNewCluster({ identity: self, wal, contents, store });
  const term = forced.hardState?.term ?? 0;
  expect(isSameHistory(1, term)).toBe(false);
  expect(forced.hardState).toEqual({ term, vote: 1n, commit: 6 });
  expect(forced.entries.map((entry) => [entry.index, entry.term])).toEqual([
    [5, term],
    [6, term],
  ]);
  expect(apply(store, conf, forced.entries)).toEqual({ voters: [1n], learners: [] });
  expect(listMembers(store.table('members'))).toEqual([member(1n)]);
  await wal.close();
  // The entries are durable when the call returns.
  const { contents: found } = await openLog(disk, 4);
  expect(found.entries).toEqual(forced.entries);
  expect(found.hardState).toEqual(forced.hardState);
});

test('entries that may have been acknowledged are kept, committed or not', async () => {
  const { store, conf, wal, contents } = await directory(
    [...THREE, write(4), write(5, 3), write(6, 3)],
    3,
    4,
  );
  const forced = await forceNewCluster({ identity: self, wal, contents, store });
  expect(forced.entries.slice(0, 3)).toEqual([write(4), write(5, 3), write(6, 3)]);
  expect(forced.entries.map(({ index }) => index).slice(3)).toEqual([7, 8]);
  expect(forced.hardState).toMatchObject({ commit: 8 });
  expect(apply(store, conf, forced.entries).voters).toEqual([1n]);
});

test('membership changes that are only in the log are taken into account', async () => {
  const tail = [
    change(4, Kind.REMOVE, member(2n)),
    change(5, Kind.ADD, member(7n)),
    change(6, Kind.ADD, member(2n)),
  ];
  const { store, conf, wal, contents } = await directory([...THREE, ...tail], 3, 3);
  const forced = await forceNewCluster({ identity: self, wal, contents, store });
  const removed = forced.entries.slice(3).map(({ data }) => ConfChange.decode(data).nodeId);
  expect(removed).toEqual([3n, 7n]);
  expect(apply(store, conf, forced.entries)).toEqual({ voters: [1n], learners: [] });
  await wal.close();
});

test('the dry run leaves the state unchanged', async () => {
  const { store, wal, contents } = await directory([...THREE, change(4, Kind.REMOVE, member(2n))], 3, 3);
  await forceNewCluster({ identity: self, wal, contents, store });
  expect(listMembers(store.table('members'))).toHaveLength(3);
  expect(store.applied.index).toBe(3);
});

test('a learner is promoted first, so that there is always a voter', async () => {
  const entries = [change(1, Kind.ADD, member(2n)), change(2, Kind.ADD, member(1n, true))];
  const { store, conf, wal, contents } = await directory(entries, 2, 2);
  const forced = await forceNewCluster({ identity: self, wal, contents, store });
  expect(apply(store, conf, forced.entries)).toEqual({ voters: [1n], learners: [] });
  expect(listMembers(store.table('members'))).toEqual([member(1n)]);
});

test('a member that has moved gets its new URLs, also one that another member had', async () => {
  const { store, conf, wal, contents } = await directory([...THREE], 3, 3);
  const peerUrls = ['http://10.0.0.2:2380'];
  const forced = await forceNewCluster({ identity: self, wal, contents, store, peerUrls });
  apply(store, conf, forced.entries);
  expect(listMembers(store.table('members'))).toEqual([{ ...member(1n), peerUrls }]);
  await wal.close();
});

test('nothing changes in a single-member cluster', async () => {
  const { store, wal, contents } = await directory([change(1, Kind.ADD, member(1n)), write(2)], 1, 1);
  expect(await forceNewCluster({ identity: self, wal, contents, store })).toBe(contents);
  expect(wal.lastIndex).toBe(2);
});

test('a sole member that only gets new URLs keeps its history', async () => {
  const { store, wal, contents } = await directory([change(1, Kind.ADD, member(1n))], 1, 1);
  const peerUrls = ['http://10.0.0.2:2380'];
  const forced = await forceNewCluster({ identity: self, wal, contents, store, peerUrls });
  expect(forced.hardState).toEqual({ term: 2, vote: 1n, commit: 2 });
});

test('a member that was removed is rejected', async () => {
  const { store, wal, contents } = await directory([...THREE, change(4, Kind.REMOVE, member(1n))], 3, 4);
  await expect(forceNewCluster({ identity: self, wal, contents, store })).rejects.toThrow(
    `this member (1) ${MEMBER_REMOVED}`,
  );
  expect(wal.lastIndex).toBe(4);
});

test("a member that never received the cluster's data is rejected", async () => {
  const { store, wal, contents } = await directory([], 0, 0);
  await expect(forceNewCluster({ identity: self, wal, contents, store })).rejects.toThrow(
    /member 1 was started but never received the cluster's data/,
  );
});
