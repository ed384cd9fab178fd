import { describe, expect, test } from 'vitest';
import { MessageType } from '../../../../src/proto/generated/raft.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { Cluster } from './cluster.ts';
import { confState, entry, message, SingleNode } from './harness.ts';

const three = { confState: confState(3) };
const five = { confState: confState(5) };

describe('Raft paper, section 5.1: terms', () => {
  for (const role of ['follower', 'pre-candidate', 'candidate', 'leader'] as const) {
    test(`a ${role} that sees a newer term becomes a follower in that term`, () => {
      const node = new SingleNode(three);
      if (role === 'leader') node.becomeLeader();
      else if (role !== 'follower') node.raft.campaign();
      if (role === 'candidate') node.step(MessageType.PRE_VOTE_RESP, 2, { term: 1 });
      expect(node.raft.status.role).toBe(role);
      node.step(MessageType.APP, 2, { term: 7 });
      expect(node.raft.status).toMatchObject({ role: 'follower', term: 7, leader: 2n });
    });
  }

  test('a request of an older term has no effect', () => {
    const node = new SingleNode({ ...three, hardState: { term: 5, vote: 0n, commit: 0 } });
    const sent = node.step(MessageType.APP, 2, { term: 4, entries: [entry(1, 4)] });
    expect(node.raft.status).toMatchObject({ lastIndex: 0, leader: 0n });
    expect(sent).toMatchObject([{ type: MessageType.APP_RESP, term: 5, reject: true }]);
    expect(node.step(MessageType.VOTE, 2, { term: 4 })).toEqual([]);
  });

  test('a deposed leader learns the newer term and steps down', () => {
    const cluster = new Cluster(3);
    cluster.elect(1);
    cluster.partition([1], [2, 3]);
    for (let ticks = 0; ticks < 9 || cluster.leader?.id === 1n; ticks++) cluster.tick();
    cluster.heal();
    cluster.tick(2);
    expect(cluster.status(1)).toMatchObject({ role: 'follower', leader: cluster.leader?.id });
  });

  test('terms are exchanged with every message', () => {
    const cluster = new Cluster(3);
    const types = new Set<MessageType>();
    cluster.filter = ({ type, term, from }) => {
      types.add(type);
      const sender = cluster.status(Number(from)).term;
      const isPreVote = type === MessageType.PRE_VOTE || type === MessageType.PRE_VOTE_RESP;
      expect(term).toBeGreaterThanOrEqual(isPreVote ? 1 : sender);
      expect(term).toBeLessThanOrEqual(sender + (isPreVote ? 1 : 0));
      return true;
    };
    cluster.elect(1);
    cluster.propose(1, 'a');
    cluster.tick(2);
    expect(types.size).toBeGreaterThanOrEqual(8);
  });

  test('any message with a newer term updates the term and clears the vote', () => {
    const types = [
      MessageType.APP,
      MessageType.APP_RESP,
      MessageType.HEARTBEAT,
      MessageType.HEARTBEAT_RESP,
      MessageType.VOTE,
      MessageType.VOTE_RESP,
      MessageType.TIMEOUT_NOW,
      MessageType.READ_INDEX,
    ];
    for (const type of types) {
      const node = new SingleNode({ ...three, hardState: { term: 3, vote: 1n, commit: 0 } });
      // From a stranger, so that a vote isn't granted again to the same member.
      node.raft.step(message(type, 2, { term: 7, reject: true }));
      expect(node.raft.status.term).toBeGreaterThanOrEqual(7);
      expect(node.raft.status.vote).not.toBe(type === MessageType.TIMEOUT_NOW ? 2n : 1n);
    }
  });
});

describe('Raft paper, section 5.2: election', () => {
  test('starts as a follower', () => {
    expect(new SingleNode(three).raft.status).toMatchObject({ role: 'follower', leader: 0n });
  });

  test('a leader sends heartbeats at its interval to all others', () => {
    const node = new SingleNode({ ...three, heartbeatTicks: 2 });
    node.becomeLeader();
    expect(node.tick(1)).toEqual([]);
    const beats = node.tick(1);
    expect(beats.map(({ type, to }) => [type, to])).toEqual([
      [MessageType.HEARTBEAT, 2n],
      [MessageType.HEARTBEAT, 3n],
    ]);
  });

  test('a candidate raises its term, votes for itself and asks all others', () => {
    const node = new SingleNode({ ...three, hardState: { term: 4, vote: 0n, commit: 0 } });
    node.raft.campaign();
    node.run();
    const requests = node.step(MessageType.PRE_VOTE_RESP, 3, { term: 5 });
    expect(node.raft.status).toMatchObject({ role: 'candidate', term: 5, vote: 1n });
    expect(requests.map(({ type, to, term }) => [type, to, term])).toEqual([
      [MessageType.VOTE, 2n, 5],
      [MessageType.VOTE, 3n, 5],
    ]);
  });

  test('wins with a majority, its own vote among them', () => {
    const cases: [number, boolean[], string][] = [
      [3, [true], 'leader'],
      [5, [true, true], 'leader'],
      [5, [true], 'candidate'],
      [5, [true, false, true], 'leader'],
      [5, [false, false, true], 'candidate'],
      [3, [false, false], 'follower'],
      [5, [false, false, false], 'follower'],
    ];
    for (const [size, votes, role] of cases) {
      const node = new SingleNode({ confState: confState(size) });
      node.raft.campaign();
      for (let id = 2; id <= size; id++) node.step(MessageType.PRE_VOTE_RESP, id, { term: 1 });
      for (const [at, granted] of votes.entries())
        node.step(MessageType.VOTE_RESP, at + 2, { reject: !granted });
      expect(node.raft.status.role).toBe(role);
    }
  });

  test('counts a vote once', () => {
    const node = new SingleNode(five);
    node.raft.campaign();
    for (let id = 2; id <= 5; id++) node.step(MessageType.PRE_VOTE_RESP, id, { term: 1 });
    for (let time = 0; time < 3; time++) node.step(MessageType.VOTE_RESP, 2);
    expect(node.raft.status.role).toBe('candidate');
  });

  test('its own vote counts once it is durable', () => {
    const node = new SingleNode(three);
    node.raft.campaign();
    node.run();
    node.raft.step(message(MessageType.PRE_VOTE_RESP, 2));
    const { append, messages } = node.raft.ready();
    expect(messages).toEqual([]);
    node.raft.step(message(MessageType.VOTE_RESP, 2));
    expect(node.raft.status.role).toBe('candidate');
    if (append !== undefined) node.raft.appended(append);
    expect(node.raft.status.role).toBe('leader');
  });

  test('grants one vote per term, first come, first served, also across a restart', () => {
    const node = new SingleNode(three);
    expect(node.step(MessageType.VOTE, 2, { term: 3 })).toMatchObject([
      { type: MessageType.VOTE_RESP, reject: false },
    ]);
    expect(node.step(MessageType.VOTE, 3, { term: 3 })).toMatchObject([{ reject: true }]);
    expect(node.step(MessageType.VOTE, 2, { term: 3 })).toMatchObject([{ reject: false }]);
    const again = new SingleNode({ ...three, hardState: { term: 3, vote: 2n, commit: 0 } });
    expect(again.step(MessageType.VOTE, 3, { term: 3 })).toMatchObject([{ reject: true }]);
    expect(again.step(MessageType.VOTE, 3, { term: 4 })).toMatchObject([{ reject: false }]);
  });

  test('a candidate becomes a follower of the winner of its term', () => {
    const node = new SingleNode(three);
    node.raft.campaign();
    node.step(MessageType.PRE_VOTE_RESP, 2, { term: 1 });
    node.step(MessageType.APP, 3, { term: 1 });
    expect(node.raft.status).toMatchObject({ role: 'follower', term: 1, leader: 3n, vote: 1n });
  });

  test('draws election timeouts from [n, 2n), all of them', () => {
    const prng = new Prng(3);
    const seen = new Set<number>();
    const node = new SingleNode({ ...three, random: () => prng.uint32() });
    for (let round = 0; round < 400; round++) {
      node.step(MessageType.HEARTBEAT, 2, { term: round + 1 });
      let ticks = 0;
      while (node.raft.status.role === 'follower') {
        node.tick(1);
        ticks++;
      }
      seen.add(ticks);
    }
    expect([...seen].toSorted((a, b) => a - b)).toEqual([10, 11, 12, 13, 14, 15, 16, 17, 18, 19]);
  });

  test('split votes are resolved', () => {
    for (let seed = 1; seed <= 30; seed++) {
      const cluster = new Cluster(5, {}, seed);
      for (let id = 1; id <= 5; id++) cluster.member(id).raft.campaign();
      cluster.tick(60);
      expect(cluster.leader).toBeDefined();
    }
  });

  test('remains a follower as long as it hears from a leader', () => {
    const node = new SingleNode(three);
    for (let round = 0; round < 50; round++) {
      node.step(MessageType.HEARTBEAT, 2, { term: 1 });
      expect(node.tick(9)).toEqual([]);
    }
    expect(node.raft.status).toMatchObject({ role: 'follower', term: 1, leader: 2n });
  });

  test('a new leader sends appends to all followers immediately, which prevents another election', () => {
    const sent = new SingleNode(five).becomeLeader();
    expect(sent.filter(({ type }) => type === MessageType.APP).map(({ to }) => to)).toEqual([2n, 3n, 4n, 5n]);
  });

  test('a candidate rejects a leader of an older term and remains a candidate', () => {
    const node = new SingleNode({ ...three, hardState: { term: 4, vote: 0n, commit: 0 } });
    node.raft.campaign();
    node.step(MessageType.PRE_VOTE_RESP, 2, { term: 5 });
    expect(node.step(MessageType.APP, 3, { term: 4 })).toMatchObject([
      { type: MessageType.APP_RESP, term: 5, reject: true },
    ]);
    expect(node.raft.status).toMatchObject({ role: 'candidate', term: 5 });
  });

  test('a candidate that neither wins nor loses begins a new election, in a newer term', () => {
    const node = new SingleNode(five);
    node.raft.campaign();
    for (const id of [2, 3]) node.step(MessageType.PRE_VOTE_RESP, id, { term: 1 });
    expect(node.raft.status).toMatchObject({ role: 'candidate', term: 1 });
    node.tick(20);
    for (const id of [2, 3]) node.step(MessageType.PRE_VOTE_RESP, id, { term: 2 });
    expect(node.raft.status).toMatchObject({ role: 'candidate', term: 2, vote: 1n });
  });

  test('granting a vote resets the election timer', () => {
    const hardState = { term: 1, vote: 0n, commit: 0 };
    const node = new SingleNode({ ...three, random: () => 0, hardState });
    node.tick(9);
    node.step(MessageType.VOTE, 2, { term: 1 });
    node.tick(9);
    expect(node.raft.status).toMatchObject({ role: 'follower', vote: 2n });
    node.tick(1);
    expect(node.raft.status.role).toBe('pre-candidate');
  });

  test('its own vote of an older term does not count if it becomes durable in a newer term', () => {
    const { raft } = new SingleNode(three);
    raft.campaign();
    raft.ready();
    raft.step(message(MessageType.PRE_VOTE_RESP, 2, { term: 1 }));
    const { append } = raft.ready();
    expect(append?.hardState).toMatchObject({ term: 1, vote: 1n });
    raft.campaign();
    raft.step(message(MessageType.PRE_VOTE_RESP, 2, { term: 2 }));
    expect(raft.status).toMatchObject({ role: 'candidate', term: 2 });
    raft.step(message(MessageType.VOTE_RESP, 2, { term: 2 }));
    if (append !== undefined) raft.appended(append);
    expect(raft.status).toMatchObject({ role: 'candidate', term: 2 });
  });

  test('a vote from an older term does not count in a newer one', () => {
    const node = new SingleNode(three);
    node.raft.campaign();
    node.step(MessageType.PRE_VOTE_RESP, 2, { term: 1 });
    node.tick(20);
    node.step(MessageType.PRE_VOTE_RESP, 2, { term: 2 });
    node.step(MessageType.VOTE_RESP, 3, { term: 1 });
    expect(node.raft.status).toMatchObject({ role: 'candidate', term: 2 });
  });
});
