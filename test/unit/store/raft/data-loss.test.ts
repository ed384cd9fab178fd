import { describe, expect, test } from 'vitest';
import {
  ConfChange,
  ConfChangeType,
  type Entry,
  EntryType,
  MessageType,
} from '../../../../src/proto/generated/raft.ts';
import type { LogAppend } from '../../../../src/store/raft/types.ts';
import { Cluster } from './cluster.ts';
import { ADD, bytes, confChange, confState, entries, entry, message, REMOVE, SingleNode } from './harness.ts';

const three = { confState: confState(3) };

function changeEntry(index: number, term: number, type: ConfChangeType, id: bigint): Entry {
  const data = Buffer.from(ConfChange.encode(confChange(type, id)).finish());
  return { type: EntryType.CONF_CHANGE, index, term, data };
}

describe('rules that prevent data loss: durability', () => {
  test('an acknowledgement of entries that have since been replaced is ignored', () => {
    const node = new SingleNode({
      ...three,
      log: entries(1, 1),
      hardState: { term: 1, vote: 0n, commit: 1 },
    });
    node.becomeLeader();
    node.raft.propose([bytes('a'), bytes('b')]);
    node.run();
    // A response from the previous term, when other entries had these indexes.
    expect(node.step(MessageType.APP_RESP, 2, { term: 1, index: 4 })).toEqual([]);
    expect(node.raft.status.commit).toBe(1);
    expect(node.raft.status.progress.find(({ id }) => id === 2n)?.match).toBe(0);
  });

  test("a leader's own write that ends after it was deposed acknowledges nothing", () => {
    const node = new SingleNode(three);
    node.becomeLeader();
    node.acknowledge(2);
    node.raft.propose([bytes('lost')]);
    const { append } = node.raft.ready();
    node.raft.step(message(MessageType.APP, 3, { term: 2, index: 1, logTerm: 1, entries: [entry(2, 2)] }));
    node.storage.append(append?.entries ?? []);
    node.raft.appended(append as LogAppend);
    expect(node.raft.durableIndex).toBe(1);
    expect(node.run()).toMatchObject([{ type: MessageType.APP_RESP, to: 3n, index: 2, term: 2 }]);
    expect(node.storage.term(2)).toBe(2);
  });

  test('acknowledgements of one write are merged into the highest; a rejection stays separate', () => {
    const { raft } = new SingleNode(three);
    const append = (index: number, sent: Entry[]) =>
      raft.step(message(MessageType.APP, 2, { index, logTerm: index === 0 ? 0 : 1, entries: sent }));
    append(0, entries(1, 1));
    append(1, entries(2, 1, 1));
    append(0, entries(1, 1));
    raft.step(message(MessageType.APP, 2, { index: 9, logTerm: 1 }));
    append(3, entries(4, 1));
    const { append: write } = raft.ready();
    expect(write?.entries).toHaveLength(4);
    expect(write?.messages.map(({ reject, index }) => [reject, index])).toEqual([
      [false, 3],
      [true, 9],
      [false, 4],
    ]);
  });

  test('acknowledgements of different terms are not merged', () => {
    const { raft } = new SingleNode(three);
    raft.step(message(MessageType.APP, 2, { term: 1, entries: entries(1, 1) }));
    raft.step(message(MessageType.APP, 2, { term: 3, index: 1, logTerm: 1, entries: entries(2, 3) }));
    const { append } = raft.ready();
    expect(append?.messages.map(({ term, index }) => [term, index])).toEqual([
      [1, 1],
      [3, 2],
    ]);
  });

  test('a commit index is written only together with entries, and losing it is harmless', () => {
    const node = new SingleNode({ ...three, hardState: { term: 1, vote: 0n, commit: 0 } });
    node.step(MessageType.APP, 2, { entries: entries(1, 1) });
    node.readies.length = 0;
    node.step(MessageType.APP, 2, { index: 1, logTerm: 1, commit: 1 });
    expect(node.raft.status.commit).toBe(1);
    expect(node.readies.length).toBeGreaterThan(0);
    expect(node.readies.every(({ append }) => append?.hardState === undefined)).toBe(true);
    node.step(MessageType.APP, 2, { index: 1, logTerm: 1, entries: entries(2, 1), commit: 1 });
    expect(node.readies.flatMap(({ append }) => append?.hardState ?? [])).toEqual([
      { term: 1, vote: 0n, commit: 1 },
    ]);
    node.readies.length = 0;
    node.step(MessageType.APP, 2, { index: 2, logTerm: 1, entries: entries(3, 1), commit: 1 });
    expect(node.readies[0]?.append).toMatchObject({ entries: entries(3, 1), hardState: undefined });
    // A restart at which the commit index was lost.
    const again = new SingleNode({
      ...three,
      log: entries(1, 1, 1),
      hardState: { term: 1, vote: 0n, commit: 0 },
    });
    again.step(MessageType.HEARTBEAT, 2, { commit: 2 });
    expect(again.committed.map(({ index }) => index)).toEqual([1, 2]);
  });

  test('a snapshot cannot be reported durable before the storage has it', () => {
    const { raft } = new SingleNode(three);
    const snapshot = { data: bytes(''), metadata: { index: 7, term: 2, confState: confState(3) } };
    raft.step(message(MessageType.SNAP, 2, { term: 2, snapshot }));
    const { append } = raft.ready();
    expect(() => raft.appended(append as LogAppend)).toThrow('before the storage began after it');
  });

  test('a member whose state is being replaced does not campaign, not even when its leader asks it to', () => {
    const { raft } = new SingleNode(three);
    const snapshot = { data: bytes(''), metadata: { index: 7, term: 2, confState: confState(3) } };
    raft.step(message(MessageType.SNAP, 2, { term: 2, snapshot }));
    raft.ready();
    raft.step(message(MessageType.TIMEOUT_NOW, 2, { term: 2 }));
    for (let tick = 0; tick < 40; tick++) raft.tick();
    expect(raft.status.role).toBe('follower');
  });
});

describe('rules that prevent data loss: membership', () => {
  test('a new leader assumes that a change is pending up to its last index', () => {
    const log = [entry(1, 1), changeEntry(2, 1, ADD, 4n)];
    const node = new SingleNode({ ...three, log, hardState: { term: 1, vote: 0n, commit: 1 } });
    node.becomeLeader();
    expect(node.raft.proposeConfChange(confChange(ADD, 5n))).toBe('a configuration change is pending');
    while (node.raft.hasReady()) {
      const { append } = node.raft.ready();
      if (append === undefined) continue;
      node.storage.append(append.entries);
      node.raft.appended(append);
    }
    node.raft.step(message(MessageType.APP_RESP, 2, { term: 2, index: 3 }));
    node.raft.ready();
    node.raft.applyConfChange(confChange(ADD, 4n));
    node.raft.applied(2);
    expect(node.raft.proposeConfChange(confChange(ADD, 5n))).toBe('a configuration change is pending');
    // With the first entry of its own term applied it knows that there is none.
    node.raft.applied(3);
    expect(node.raft.proposeConfChange(confChange(ADD, 5n))).toBeUndefined();
  });

  test('a change takes effect when it is applied, not when it is in the log', () => {
    const node = new SingleNode({ confState: confState(2) });
    node.becomeLeader();
    node.acknowledge(2);
    node.raft.proposeConfChange(confChange(REMOVE, 2n));
    node.run();
    // The leader alone would be a majority of the new configuration.
    expect(node.raft.status.commit).toBe(1);
    expect(node.raft.status.confState.voters).toEqual([1n, 2n]);
  });

  test('a member with an unapplied committed change does not campaign, even on TIMEOUT_NOW', () => {
    const node = new SingleNode({
      ...three,
      log: [entry(1, 1), changeEntry(2, 1, ADD, 4n)],
      hardState: { term: 1, vote: 0n, commit: 2 },
    });
    node.raft.step(message(MessageType.HEARTBEAT, 2, { commit: 2 }));
    node.raft.step(message(MessageType.TIMEOUT_NOW, 2));
    expect(node.raft.status.role).toBe('follower');
    for (let tick = 0; tick < 40; tick++) node.raft.tick();
    expect(node.raft.status.role).toBe('follower');
  });

  test('a learner does not count towards commits, elections or reads', () => {
    const node = new SingleNode({ confState: { voters: [1n, 2n, 3n], learners: [4n] } });
    node.raft.campaign();
    node.run();
    node.step(MessageType.PRE_VOTE_RESP, 4, { term: 1 });
    expect(node.raft.status.role).toBe('pre-candidate');
    node.step(MessageType.PRE_VOTE_RESP, 2, { term: 1 });
    node.step(MessageType.VOTE_RESP, 4, { term: 1 });
    expect(node.raft.status.role).toBe('candidate');
    node.step(MessageType.VOTE_RESP, 2, { term: 1 });
    node.acknowledge(4);
    expect(node.raft.status.commit).toBe(0);
    node.acknowledge(2);
    node.raft.readIndex(bytes('r'));
    const beats = node.run().filter(({ type }) => type === MessageType.HEARTBEAT);
    const context = beats[0]?.context ?? bytes('');
    node.step(MessageType.HEARTBEAT_RESP, 4, { context });
    expect(node.readies.flatMap(({ readStates }) => readStates)).toEqual([]);
    node.step(MessageType.HEARTBEAT_RESP, 3, { context });
    expect(node.readies.flatMap(({ readStates }) => readStates)).toHaveLength(1);
  });

  test('the quorum check counts only voters, not an active learner', () => {
    const node = new SingleNode({ confState: { voters: [1n, 2n, 3n], learners: [4n] } });
    node.becomeLeader();
    node.tick(10);
    for (let time = 0; time < 10; time++) {
      node.step(MessageType.HEARTBEAT_RESP, 4);
      node.tick(1);
    }
    expect(node.raft.status.role).toBe('follower');
  });
});

describe('a member that joins', () => {
  const joiner = { id: 9n, confState: { voters: [], learners: [] } };

  test('has an empty configuration and does not campaign', () => {
    const node = new SingleNode(joiner);
    expect(node.tick(200)).toEqual([]);
    node.raft.campaign();
    node.raft.step(message(MessageType.TIMEOUT_NOW, 2, { to: 9n, term: 0 }));
    expect(node.raft.status).toMatchObject({ role: 'follower', term: 0, leader: 0n });
    expect(node.raft.propose([bytes('x')])).toBe('not a voter');
    expect(node.raft.readIndex(bytes('r'))).toBe(false);
  });

  test('accepts entries from an unknown leader, and learns the configuration from them', () => {
    const node = new SingleNode(joiner);
    const log = [changeEntry(1, 1, ADD, 1n), changeEntry(2, 1, ADD, 9n)];
    const sent = node.step(MessageType.APP, 1, { to: 9n, term: 5, entries: log, commit: 1 });
    expect(sent).toMatchObject([{ type: MessageType.APP_RESP, to: 1n, term: 5, index: 2 }]);
    expect(node.raft.applyConfChange(confChange(ADD, 1n))).toEqual(confState(1));
    expect(node.raft.status).toMatchObject({ leader: 1n, term: 5, commit: 1 });
  });

  test('accepts a snapshot from an unknown leader', () => {
    const node = new SingleNode(joiner);
    const conf = { voters: [1n, 9n], learners: [] };
    const snapshot = { data: bytes(''), metadata: { index: 40, term: 3, confState: conf } };
    const sent = node.step(MessageType.SNAP, 1, { to: 9n, term: 5, snapshot });
    expect(sent).toMatchObject([{ type: MessageType.APP_RESP, index: 40, reject: false }]);
    expect(node.raft.status).toMatchObject({ confState: conf, lastIndex: 40, applied: 40, leader: 1n });
  });

  test('grants a vote regardless of its own configuration (thesis, section 4.1)', () => {
    const node = new SingleNode(joiner);
    const sent = node.step(MessageType.VOTE, 2, { to: 9n, term: 4, index: 5, logTerm: 3 });
    expect(sent).toMatchObject([{ type: MessageType.VOTE_RESP, reject: false, term: 4 }]);
  });

  test('ignores a change with member ID 0, also with an empty configuration', () => {
    const node = new SingleNode(joiner);
    expect(node.raft.applyConfChange(confChange(ADD, 0n))).toEqual({ voters: [], learners: [] });
  });
});

describe('a lost leader', () => {
  test('is forgotten after an election timeout, also by members that cannot campaign', () => {
    const learner = new SingleNode({ id: 4n, confState: confState(3, [4n]) });
    learner.step(MessageType.HEARTBEAT, 2, { to: 4n, term: 1 });
    expect(learner.raft.status.leader).toBe(2n);
    learner.tick(20);
    expect(learner.raft.status).toMatchObject({ role: 'follower', leader: 0n });
    // The learner also votes immediately, because it may be a voter in the newest configuration.
    expect(learner.step(MessageType.VOTE, 3, { to: 4n, term: 2 })).toMatchObject([{ reject: false }]);
  });
});

describe('messages that are not for the core', () => {
  test('proposals, local message types and unknown types are ignored in any term and role', () => {
    const { PROP, HUP, BEAT, UNREACHABLE, SNAP_STATUS, CHECK_QUORUM, TRANSFER_LEADER } = MessageType;
    for (const role of ['follower', 'leader'] as const) {
      for (const type of [PROP, HUP, BEAT, UNREACHABLE, SNAP_STATUS, CHECK_QUORUM, TRANSFER_LEADER, 77, -1]) {
        for (const term of [0, 1, 99]) {
          const node = new SingleNode({ ...three, hardState: { term: 1, vote: 0n, commit: 0 } });
          if (role === 'leader') node.becomeLeader();
          const before = node.raft.status;
          const sent = node.step(type as MessageType, 2, { term, index: 5, entries: [entry(1, 1)] });
          expect(sent).toEqual([]);
          expect(node.raft.status).toEqual(before);
        }
      }
    }
  });
});

describe('reads that are forwarded', () => {
  test('wait for the first commit of the term, up to a limit', () => {
    const node = new SingleNode(three);
    node.becomeLeader();
    for (let at = 0; at < 5000; at++) {
      expect(node.step(MessageType.READ_INDEX, 3, { context: bytes(`r${at}`) })).toEqual([]);
    }
    const [round] = node.acknowledge(2).filter(({ type }) => type === MessageType.HEARTBEAT);
    const responses = node.step(MessageType.HEARTBEAT_RESP, 2, { context: round?.context ?? bytes('') });
    expect(responses).toHaveLength(4096);
    expect(
      responses.every(
        ({ type, to, index }) => type === MessageType.READ_INDEX_RESP && to === 3n && index === 1,
      ),
    ).toBe(true);
  });

  test('may come from a learner', () => {
    const cluster = new Cluster(2);
    cluster.elect(1);
    cluster.add(3n, confState(2));
    cluster.leader?.raft.proposeConfChange(confChange(ConfChangeType.ADD_LEARNER_NODE, 3n));
    cluster.stabilize();
    cluster.tick(2);
    cluster.propose(1, 'a');
    expect(cluster.member(3).raft.readIndex(bytes('r'))).toBe(true);
    cluster.stabilize();
    const { commit } = cluster.status(1);
    expect(cluster.member(3).reads).toEqual([{ context: bytes('r'), index: commit }]);
  });
});
