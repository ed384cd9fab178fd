import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ConfChange, ConfChangeType, EntryType, MessageType } from '../../../../src/proto/generated/raft.ts';
import { nextConfState } from '../../../../src/store/raft/confchange.ts';
import { majority } from '../../../../src/store/raft/quorum.ts';
import { Cluster } from './cluster.ts';
import {
  ADD,
  ADD_LEARNER,
  bytes,
  confChange,
  confState,
  entry,
  message,
  REMOVE,
  SingleNode,
} from './harness.ts';

describe('nextConfState', () => {
  test('adds, promotes, demotes and removes one member', () => {
    const three = confState(3);
    expect(nextConfState(three, confChange(ADD, 4n))).toEqual(confState(4));
    expect(nextConfState(three, confChange(ADD_LEARNER, 4n))).toEqual(confState(3, [4n]));
    expect(nextConfState(confState(3, [4n]), confChange(ADD, 4n))).toEqual(confState(4));
    expect(nextConfState(three, confChange(ADD_LEARNER, 3n))).toEqual(confState(2, [3n]));
    expect(nextConfState(three, confChange(REMOVE, 3n))).toEqual(confState(2));
    expect(nextConfState(confState(2, [3n]), confChange(REMOVE, 3n))).toEqual(confState(2));
    expect(nextConfState(three, confChange(ConfChangeType.UPDATE_NODE, 3n))).toEqual(three);
  });

  test('keeps the last voter, and ignores member ID 0', () => {
    expect(nextConfState(confState(1), confChange(REMOVE, 1n))).toBeUndefined();
    expect(nextConfState(confState(1), confChange(ADD_LEARNER, 1n))).toBeUndefined();
    expect(nextConfState(confState(2), confChange(REMOVE, 0n))).toEqual(confState(2));
  });

  test('thesis, section 4.1: every majority before shares a voter with every majority after', async () => {
    const types = fc.constantFrom(ADD, ADD_LEARNER, REMOVE);
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 8 }), types, fc.bigInt(1n, 10n), (size, type, id) => {
        const before = confState(size, [10n]);
        const after = nextConfState(before, confChange(type, id));
        fc.pre(after !== undefined);
        const all = new Set([...before.voters, ...(after?.voters ?? [])]);
        const sum = majority(size) + majority(after?.voters.length ?? 0);
        expect(sum).toBeGreaterThan(all.size);
      }),
    );
  });
});

describe('membership changes', () => {
  function propose(cluster: Cluster, type: ConfChangeType, id: bigint): void {
    expect(cluster.leader?.raft.proposeConfChange(confChange(type, id))).toBeUndefined();
    cluster.stabilize();
  }

  test('a new member gets the whole log, and counts from when the change is applied', () => {
    const cluster = new Cluster(1);
    cluster.elect(1);
    cluster.propose(1, 'a', 'b');
    cluster.add(2n, confState(1));
    propose(cluster, ADD, 2n);
    cluster.tick(3);
    expect(cluster.member(2).history).toEqual(['a', 'b']);
    expect(cluster.status(2).confState).toEqual(confState(2));
    cluster.member(2).crash('nothing');
    cluster.propose(1, 'c');
    expect(cluster.member(1).history).toEqual(['a', 'b']);
  });

  test('only one change may be pending', () => {
    const node = new SingleNode({ confState: confState(3) });
    node.becomeLeader();
    expect(node.raft.proposeConfChange(confChange(ADD, 4n))).toBe('a configuration change is pending');
    node.acknowledge(2);
    expect(node.raft.proposeConfChange(confChange(ADD, 4n))).toBeUndefined();
    expect(node.raft.proposeConfChange(confChange(ADD, 5n))).toBe('a configuration change is pending');
    // Committed isn't enough.
    while (node.raft.hasReady()) {
      const { append } = node.raft.ready();
      if (append === undefined) continue;
      node.storage.append(append.entries);
      node.raft.appended(append);
    }
    node.raft.step(message(MessageType.APP_RESP, 2, { index: 2 }));
    expect(node.raft.status.commit).toBe(2);
    expect(node.raft.ready().committed.map(({ type }) => type)).toEqual([EntryType.CONF_CHANGE]);
    expect(node.raft.proposeConfChange(confChange(ADD, 5n))).toBe('a configuration change is pending');
    expect(node.raft.applyConfChange(confChange(ADD, 4n))).toEqual(confState(4));
    node.raft.applied(2);
    expect(node.raft.proposeConfChange(confChange(ADD, 5n))).toBeUndefined();
  });

  test('the last voter stays', () => {
    const node = new SingleNode();
    node.becomeLeader();
    expect(node.raft.proposeConfChange(confChange(REMOVE, 1n))).toBe('no voter would be left');
  });

  test('thesis, section 4.2.2: a leader that is removed steps down, and the others elect one', () => {
    const cluster = new Cluster(3);
    cluster.elect(1);
    propose(cluster, REMOVE, 1n);
    expect(cluster.status(1).role).toBe('follower');
    expect(cluster.member(1).raft.propose([bytes('x')])).toBe('not a voter');
    cluster.tick(30);
    expect(cluster.leader?.id).not.toBe(1n);
    expect(cluster.leader?.raft.status.confState.voters).toEqual([2n, 3n]);
    cluster.propose(Number(cluster.leader?.id), 'after');
    expect(cluster.member(2).history).toEqual(['after']);
  });

  test('thesis, section 4.2.3: a member that is unaware of its removal does not disrupt the cluster', () => {
    const cluster = new Cluster(3);
    cluster.elect(1);
    cluster.partition([3], [1, 2]);
    propose(cluster, REMOVE, 3n);
    cluster.heal();
    const { term } = cluster.status(1);
    for (let round = 0; round < 60; round++) cluster.tick();
    expect([cluster.status(1).role, cluster.status(1).term, cluster.status(2).term]).toEqual([
      'leader',
      term,
      term,
    ]);
  });

  test('a learner follows, but neither votes for a majority nor campaigns', () => {
    const cluster = new Cluster(1);
    cluster.elect(1);
    cluster.add(2n, confState(1));
    propose(cluster, ADD_LEARNER, 2n);
    cluster.tick(3);
    cluster.propose(1, 'a');
    expect(cluster.member(2).history).toEqual(['a']);
    cluster.member(2).crash('nothing');
    cluster.propose(1, 'b');
    expect(cluster.member(1).history).toEqual(['a', 'b']);
    cluster.member(2).restart();
    cluster.member(1).crash('nothing');
    cluster.tick(60);
    expect([cluster.status(2).role, cluster.status(2).confState]).toEqual(['follower', confState(1, [2n])]);
  });

  test('removing a voter commits what the smaller majority has already', () => {
    const node = new SingleNode({ confState: confState(4) });
    node.becomeLeader();
    node.acknowledge(2);
    node.acknowledge(3);
    node.raft.proposeConfChange(confChange(REMOVE, 4n));
    node.run();
    node.acknowledge(3);
    node.raft.propose([bytes('late')]);
    node.run();
    node.acknowledge(2);
    expect(node.raft.status).toMatchObject({ commit: 2, lastIndex: 3 });
    node.raft.applyConfChange(confChange(REMOVE, 4n));
    expect(node.raft.status.commit).toBe(3);
  });

  test('no campaign while a committed change waits to be applied', () => {
    const change = {
      ...entry(1, 1),
      type: EntryType.CONF_CHANGE,
      data: Buffer.from(ConfChange.encode(confChange(ADD, 2n)).finish()),
    };
    const node = new SingleNode({ log: [change], hardState: { term: 1, vote: 0n, commit: 1 } });
    node.raft.campaign();
    expect(node.raft.status.role).toBe('follower');
    node.raft.ready();
    node.raft.applyConfChange(confChange(ADD, 2n));
    node.raft.applied(1);
    node.raft.campaign();
    expect(node.raft.status.role).toBe('pre-candidate');
  });

  test('all but the last change in a log are committed, even if the hard state was lost', () => {
    const change = (index: number) => ({ ...entry(index, 1), type: EntryType.CONF_CHANGE });
    const log = [entry(1, 1), change(2), entry(3, 1), change(4), entry(5, 1)];
    expect(new SingleNode({ log }).raft.status.commit).toBe(2);
    expect(new SingleNode({ log, applied: 2 }).raft.status.commit).toBe(2);
    expect(new SingleNode({ log: log.slice(0, 3) }).raft.status.commit).toBe(0);
  });

  test('a rejected change counts as applied', () => {
    const node = new SingleNode();
    node.becomeLeader();
    node.raft.proposeConfChange(confChange(ADD, 2n));
    node.run();
    expect(node.raft.applyConfChange(confChange(ADD, 0n))).toEqual(confState(1));
    expect(node.raft.proposeConfChange(confChange(ADD, 3n))).toBeUndefined();
  });
});
