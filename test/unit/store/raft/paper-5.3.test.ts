import { describe, expect, test } from 'vitest';
import { MessageType } from '../../../../src/proto/generated/raft.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { Cluster } from './cluster.ts';
import { confState, entries, entry, SingleNode } from './harness.ts';

const three = { confState: confState(3) };

describe('Raft paper, section 5.3: log replication', () => {
  test('a leader appends, replicates, commits with a majority, and sends the commit index', () => {
    const node = new SingleNode(three);
    node.becomeLeader();
    node.acknowledge(2);
    node.acknowledge(3);
    node.raft.propose([Buffer.from('x')]);
    const sent = node.run();
    expect(
      sent.map(({ type, to, index, logTerm, entries: out }) => [type, to, index, logTerm, out.length]),
    ).toEqual([
      [MessageType.APP, 2n, 1, 1, 1],
      [MessageType.APP, 3n, 1, 1, 1],
    ]);
    expect(node.raft.status.commit).toBe(1);
    const updates = node.acknowledge(3);
    expect(node.raft.status.commit).toBe(2);
    expect(updates.map(({ type, to, commit }) => [type, to, commit])).toEqual([
      [MessageType.APP, 2n, 2],
      [MessageType.APP, 3n, 2],
    ]);
  });

  test('commits with any majority', () => {
    const cases: [number, number[], boolean][] = [
      [3, [], false],
      [3, [2], true],
      [5, [2], false],
      [5, [3, 5], true],
    ];
    for (const [size, acknowledging, committed] of cases) {
      const node = new SingleNode({ confState: confState(size) });
      node.becomeLeader();
      for (const id of acknowledging) node.acknowledge(id);
      expect(node.raft.status.commit).toBe(committed ? 1 : 0);
    }
  });

  test('a follower rejects an append that does not match its log, with a hint', () => {
    const node = new SingleNode({
      ...three,
      log: entries(1, 1, 1, 2),
      hardState: { term: 3, vote: 0n, commit: 0 },
    });
    const respond = (index: number, logTerm: number) =>
      node.step(MessageType.APP, 2, { index, logTerm, entries: [entry(index + 1, 3)] })[0];
    expect(respond(9, 3)).toMatchObject({ reject: true, index: 9, rejectHint: 3, logTerm: 2 });
    expect(respond(3, 1)).toMatchObject({ reject: true, index: 3, rejectHint: 2, logTerm: 1 });
    expect(node.raft.status.lastIndex).toBe(3);
  });

  test('figure 7: a leader makes each of six different logs like its own, in few rounds', () => {
    const leaderLog = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
    const followers = [
      [1, 1, 1, 4, 4, 5, 5, 6, 6],
      [1, 1, 1, 4],
      [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
      [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
      [1, 1, 1, 4, 4, 4, 4],
      [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
    ];
    for (const terms of followers) {
      const hardState = { term: 7, vote: 0n, commit: 0 };
      const leader = new SingleNode({ ...three, log: entries(1, ...leaderLog), hardState });
      const follower = new SingleNode({ ...three, id: 2n, log: entries(1, ...terms), hardState });
      let toFollower = leader.becomeLeader().filter(({ to }) => to === 2n);
      let rounds = 0;
      for (; toFollower.length > 0 && rounds < 10; rounds++) {
        for (const sent of toFollower) follower.raft.step(sent);
        for (const response of follower.run()) leader.raft.step(response);
        toFollower = leader.run().filter(({ to }) => to === 2n);
      }
      const logOf = ({ storage }: SingleNode) =>
        Array.from({ length: storage.lastIndex() }, (_, at) => storage.term(at + 1));
      expect(logOf(follower)).toEqual(logOf(leader));
      expect(follower.raft.status.commit).toBe(leader.raft.status.commit);
      expect(rounds).toBeLessThanOrEqual(5);
    }
  });

  test('a follower commits no further than the entries that it was sent with the commit index', () => {
    const node = new SingleNode({
      ...three,
      log: entries(1, 1, 1, 1),
      hardState: { term: 2, vote: 0n, commit: 0 },
    });
    node.step(MessageType.APP, 2, { index: 1, logTerm: 1, commit: 3 });
    expect(node.raft.status.commit).toBe(1);
  });

  test('a duplicate or late append does not truncate the log', () => {
    const node = new SingleNode({ ...three, hardState: { term: 1, vote: 0n, commit: 0 } });
    const first = { entries: entries(1, 1, 1), commit: 0 };
    node.step(MessageType.APP, 2, first);
    node.step(MessageType.APP, 2, { index: 2, logTerm: 1, entries: entries(3, 1), commit: 3 });
    expect(node.step(MessageType.APP, 2, first)).toMatchObject([{ reject: false, index: 3 }]);
    expect(node.raft.status).toMatchObject({ lastIndex: 3, commit: 3 });
  });

  test('a follower applies what is committed, in the order of the log', () => {
    const node = new SingleNode({ ...three, hardState: { term: 1, vote: 0n, commit: 0 } });
    node.step(MessageType.APP, 2, { entries: entries(1, 1, 1, 1, 1), commit: 2 });
    expect(node.committed.map(({ index }) => index)).toEqual([1, 2]);
    node.step(MessageType.APP, 2, { index: 4, logTerm: 1, commit: 4 });
    expect(node.committed.map(({ index }) => index)).toEqual([1, 2, 3, 4]);
  });

  test('a conflicting entry is deleted with all that follow it; matching entries are kept', () => {
    const cases: [number, number, number[], number[]][] = [
      [2, 2, [3], [1, 2, 3]],
      [1, 1, [3, 4], [1, 3, 4]],
      [0, 0, [1], [1, 2]],
      [0, 0, [3], [3]],
      [1, 1, [2], [1, 2]],
      [1, 1, [2, 4], [1, 2, 4]],
    ];
    for (const [index, logTerm, sent, expected] of cases) {
      const node = new SingleNode({
        ...three,
        log: entries(1, 1, 2),
        hardState: { term: 2, vote: 0n, commit: 0 },
      });
      node.step(MessageType.APP, 2, { term: 4, index, logTerm, entries: entries(index + 1, ...sent) });
      const found = Array.from({ length: node.storage.lastIndex() }, (_, at) => node.storage.term(at + 1));
      expect(found).toEqual(expected);
    }
  });

  test('leader append-only: no response makes a leader delete or change its own entries', () => {
    const node = new SingleNode({
      ...three,
      log: entries(1, 1, 1, 2),
      hardState: { term: 2, vote: 0n, commit: 1 },
    });
    node.becomeLeader();
    const own = () => Array.from({ length: node.storage.lastIndex() }, (_, at) => node.storage.term(at + 1));
    const before = own();
    for (let index = 0; index <= 4; index++) {
      for (let rejectHint = 0; rejectHint <= index; rejectHint++) {
        for (let logTerm = 0; logTerm <= 3; logTerm++) {
          node.step(MessageType.APP_RESP, 2, { reject: true, index, rejectHint, logTerm });
          node.step(MessageType.HEARTBEAT_RESP, 2);
        }
      }
    }
    expect(own()).toEqual(before);
  });

  test('a leader retries appends until the follower responds', () => {
    const node = new SingleNode(three);
    node.becomeLeader();
    for (let round = 0; round < 20; round++) {
      // It responds only to heartbeats, as if all appends were lost.
      node.tick(1);
      const again = node.step(MessageType.HEARTBEAT_RESP, 3);
      expect(again.filter(({ type, to }) => type === MessageType.APP && to === 3n)).toHaveLength(1);
    }
  });

  test('a slow minority delays nothing', () => {
    const cluster = new Cluster(5);
    cluster.elect(1);
    cluster.partition([4, 5], [1, 2, 3]);
    cluster.propose(1, 'a', 'b');
    expect([1, 2, 3].map((id) => cluster.member(id).history)).toEqual([
      ['a', 'b'],
      ['a', 'b'],
      ['a', 'b'],
    ]);
  });

  test('log matching: if two logs agree at an index, they agree before it (checked after each of many random runs)', () => {
    const random = new Prng(8);
    for (let run = 0; run < 20; run++) {
      const cluster = new Cluster(3, {}, run + 1);
      for (let step = 0; step < 12; step++) {
        const id = 1 + random.below(3);
        cluster.partition(
          [id],
          [1, 2, 3].filter((other) => other !== id),
        );
        cluster.tick(25);
        for (const member of cluster.members.values()) {
          if (member.isLeader) member.raft.propose([Buffer.from(`${run}.${step}`)]);
        }
        cluster.stabilize();
        cluster.invariants.checkLogMatching([...cluster.members.values()].map(({ storage }) => storage));
      }
    }
  });
});
