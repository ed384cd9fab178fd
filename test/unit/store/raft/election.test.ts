import { describe, expect, test } from 'vitest';
import { MessageType } from '../../../../src/proto/generated/raft.ts';
import { Cluster } from './cluster.ts';
import { bytes, confChange, confState, REMOVE, SingleNode } from './harness.ts';

const three = { confState: confState(3) };

describe('pre-vote (thesis, section 9.6)', () => {
  test('neither the pre-candidate nor the voter increases its term', () => {
    const node = new SingleNode({ ...three, hardState: { term: 3, vote: 2n, commit: 0 } });
    node.raft.campaign();
    expect(node.run()).toMatchObject([
      { type: MessageType.PRE_VOTE, to: 2n, term: 4 },
      { type: MessageType.PRE_VOTE, to: 3n, term: 4 },
    ]);
    expect(node.raft.status).toMatchObject({ role: 'pre-candidate', term: 3, vote: 2n });
    const other = new SingleNode({ ...three, hardState: { term: 3, vote: 2n, commit: 0 } });
    expect(other.step(MessageType.PRE_VOTE, 3, { term: 4 })).toMatchObject([{ reject: false, term: 4 }]);
    expect(other.raft.status).toMatchObject({ term: 3, vote: 2n });
  });

  test('a partitioned member rejoins without disrupting the leader', () => {
    const cluster = new Cluster(3);
    cluster.elect(1);
    cluster.partition([3], [1, 2]);
    cluster.tick(100);
    expect(cluster.status(3)).toMatchObject({ role: 'pre-candidate', term: 1 });
    cluster.heal();
    cluster.tick(30);
    expect(cluster.status(1)).toMatchObject({ role: 'leader', term: 1 });
    expect(cluster.status(3)).toMatchObject({ role: 'follower', leader: 1n });
  });

  test('a pre-vote for another term, or an unsolicited one, is ignored', () => {
    const node = new SingleNode(three);
    node.step(MessageType.PRE_VOTE_RESP, 2, { term: 9 });
    expect(node.raft.status).toMatchObject({ role: 'follower', term: 0 });
    node.raft.campaign();
    node.step(MessageType.PRE_VOTE_RESP, 2, { term: 9 });
    expect(node.raft.status).toMatchObject({ role: 'pre-candidate', term: 0 });
  });

  test('a rejection with a newer term updates the term', () => {
    const node = new SingleNode(three);
    node.raft.campaign();
    node.step(MessageType.PRE_VOTE_RESP, 2, { term: 9, reject: true });
    expect(node.raft.status).toMatchObject({ role: 'follower', term: 9 });
  });

  test('a request with a stale term is rejected with the current term', () => {
    const node = new SingleNode({ ...three, hardState: { term: 9, vote: 0n, commit: 0 } });
    expect(node.step(MessageType.PRE_VOTE, 2, { term: 4 })).toMatchObject([{ reject: true, term: 9 }]);
  });
});

describe('leader stickiness and quorum check (thesis, sections 4.2.3 and 6.2)', () => {
  test('a follower with an active leader ignores vote requests until its election timeout', () => {
    const node = new SingleNode(three);
    node.step(MessageType.HEARTBEAT, 2, { term: 1 });
    for (const type of [MessageType.VOTE, MessageType.PRE_VOTE]) {
      expect(node.step(type, 3, { term: 5, index: 9, logTerm: 1 })).toEqual([]);
    }
    expect(node.raft.status.term).toBe(1);
    while (node.raft.status.role === 'follower') node.tick(1);
    expect(node.step(MessageType.VOTE, 3, { term: 5, index: 9, logTerm: 1 })).toMatchObject([
      { reject: false },
    ]);
  });

  test('a leader that does not hear from a majority for an election timeout steps down', () => {
    const node = new SingleNode({ confState: confState(5) });
    node.becomeLeader();
    for (let time = 0; time < 3; time++) {
      node.tick(9);
      node.step(MessageType.HEARTBEAT_RESP, 2);
      node.step(MessageType.HEARTBEAT_RESP, 3);
      node.tick(1);
      expect(node.raft.status.role).toBe('leader');
    }
    node.step(MessageType.HEARTBEAT_RESP, 2);
    node.tick(10);
    expect(node.raft.status).toMatchObject({ role: 'follower', leader: 0n });
  });

  test('a single voter remains leader, with or without learners', () => {
    const node = new SingleNode({ confState: confState(1, [2n]) });
    node.becomeLeader();
    node.tick(100);
    expect(node.raft.status.role).toBe('leader');
  });
});

describe('leadership transfer (thesis, section 3.10)', () => {
  test('the target takes over at once', () => {
    const cluster = new Cluster(3);
    cluster.elect(1);
    cluster.propose(1, 'a');
    expect(cluster.member(1).raft.transferLeadership(3n)).toBe(true);
    cluster.stabilize();
    expect(cluster.status(3)).toMatchObject({ role: 'leader', term: 2 });
    expect(cluster.status(1)).toMatchObject({ role: 'follower', leader: 3n });
    cluster.propose(3, 'b');
    expect(cluster.histories()).toEqual([
      ['a', 'b'],
      ['a', 'b'],
      ['a', 'b'],
    ]);
  });

  test('waits until the target has the whole log, and rejects proposals meanwhile', () => {
    const node = new SingleNode(three);
    node.becomeLeader();
    node.acknowledge(2);
    node.raft.transferLeadership(3n);
    expect(node.run().map(({ type }) => type)).not.toContain(MessageType.TIMEOUT_NOW);
    expect(node.raft.propose([bytes('a')])).toBe('leadership is being transferred');
    expect(node.acknowledge(3).map(({ type, to }) => [type, to])).toContainEqual([
      MessageType.TIMEOUT_NOW,
      3n,
    ]);
  });

  test('is aborted after an election timeout', () => {
    const node = new SingleNode(three);
    node.becomeLeader();
    node.raft.transferLeadership(3n);
    node.tick(9);
    node.step(MessageType.HEARTBEAT_RESP, 2);
    expect(node.raft.propose([bytes('a')])).toBe('leadership is being transferred');
    node.tick(1);
    expect(node.raft.propose([bytes('a')])).toBeUndefined();
  });

  test('has a whole election timeout, whenever it begins', () => {
    const node = new SingleNode(three);
    node.becomeLeader();
    node.tick(8);
    node.step(MessageType.HEARTBEAT_RESP, 2);
    node.raft.transferLeadership(3n);
    node.tick(9);
    expect(node.raft.propose([bytes('a')])).toBe('leadership is being transferred');
  });

  test('is aborted when its target is removed', () => {
    const node = new SingleNode(three);
    node.becomeLeader();
    node.acknowledge(2);
    expect(node.raft.proposeConfChange(confChange(REMOVE, 3n))).toBeUndefined();
    node.run();
    node.raft.transferLeadership(3n);
    node.acknowledge(2);
    expect(node.raft.propose([bytes('a')])).toBe('leadership is being transferred');
    node.raft.applyConfChange(confChange(REMOVE, 3n));
    expect(node.raft.propose([bytes('a')])).toBeUndefined();
  });

  test('goes to another voter only, and only from the leader', () => {
    const node = new SingleNode({ confState: confState(3, [4n]) });
    expect(node.raft.transferLeadership(2n)).toBe(false);
    node.becomeLeader();
    for (const id of [1n, 4n, 9n]) expect(node.raft.transferLeadership(id)).toBe(false);
  });
});
