import { describe, expect, test } from 'vitest';
import { type Message, MessageType } from '../../../../src/proto/generated/raft.ts';
import type { RaftConfig } from '../../../../src/store/raft/types.ts';
import { Cluster } from './cluster.ts';
import { bytes, confState, entries, message, SingleNode } from './harness.ts';

/** A leader of three whose followers have its whole log. */
function leader(overrides: Partial<RaftConfig> = {}): SingleNode {
  const node = new SingleNode({ confState: confState(3), ...overrides });
  node.becomeLeader();
  node.acknowledge(2);
  node.acknowledge(3);
  return node;
}

const appendsTo = (id: bigint, sent: readonly Message[]) =>
  sent.filter(({ type, to }) => type === MessageType.APP && to === id);
const follower = (node: SingleNode, id: bigint) => node.raft.status.progress.find((item) => item.id === id);

function propose(node: SingleNode, ...data: string[]): Message[] {
  expect(node.raft.propose(data.map(bytes))).toBeUndefined();
  return node.run();
}

describe('replication', () => {
  test("appends are sent while the leader's own write is in progress", () => {
    const node = leader();
    node.raft.propose([bytes('a')]);
    const ready = node.raft.ready();
    expect(ready.append?.entries).toHaveLength(1);
    expect(ready.messages.map(({ type }) => type)).toEqual([MessageType.APP, MessageType.APP]);
  });

  test('proposals between two Readys are sent in one message', () => {
    const node = leader();
    for (const name of ['a', 'b', 'c']) node.raft.propose([bytes(name)]);
    expect(appendsTo(2n, node.run()).map(({ entries: out }) => out.length)).toEqual([3]);
  });

  test('a majority without the leader commits, but the leader applies only what is durable here', () => {
    const node = leader();
    node.raft.propose([bytes('a')]);
    const { append } = node.raft.ready();
    for (const from of [2, 3]) node.raft.step(message(MessageType.APP_RESP, from, { index: 2 }));
    expect(node.raft.status.commit).toBe(2);
    expect(node.raft.ready().committed).toEqual([]);
    node.storage.append(append?.entries ?? []);
    if (append !== undefined) node.raft.appended(append);
    expect(node.raft.ready().committed.map(({ index }) => index)).toEqual([2]);
  });

  test('appends are pipelined up to maxInflightMessages', () => {
    const node = leader({ maxInflightMessages: 2 });
    expect(appendsTo(2n, propose(node, 'a'))).toHaveLength(1);
    expect(appendsTo(2n, propose(node, 'b'))).toHaveLength(1);
    expect(appendsTo(2n, propose(node, 'c'))).toHaveLength(0);
    const next = appendsTo(2n, node.step(MessageType.APP_RESP, 2, { index: 2 }));
    expect(next.flatMap(({ entries: out }) => out.map(({ index }) => index))).toEqual([4]);
  });

  test('appends are pipelined up to maxInflightBytes', () => {
    const node = leader({ maxInflightBytes: 10 });
    expect(appendsTo(2n, propose(node, '123456'))).toHaveLength(1);
    expect(appendsTo(2n, propose(node, '123456'))).toHaveLength(1);
    expect(appendsTo(2n, propose(node, '1'))).toHaveLength(0);
    expect(follower(node, 2n)).toMatchObject({ inflightMessages: 2, inflightBytes: 12 });
  });

  test('a long log goes in several messages, each within its bytes', () => {
    const node = leader({ maxMessageBytes: 8 });
    const sent = appendsTo(2n, propose(node, '1234', '1234', '1234', '123456789', '1'));
    expect(sent.map(({ entries: out }) => out.map(({ index }) => index))).toEqual([[2, 3], [4], [5], [6]]);
    expect(sent.map(({ index }) => index)).toEqual([1, 3, 4, 5]);
  });

  test('a lost append is noticed by the follower at the next one', () => {
    const node = leader();
    propose(node, 'lost');
    propose(node, 'next');
    const again = node.step(MessageType.APP_RESP, 2, { reject: true, index: 2, rejectHint: 1, logTerm: 1 });
    expect(appendsTo(2n, again).map(({ index, entries: out }) => [index, out.length])).toEqual([[1, 2]]);
    expect(follower(node, 2n)?.state).toBe('probe');
    node.acknowledge(2);
    expect(follower(node, 2n)).toMatchObject({ state: 'replicate', match: 3 });
  });

  test('a lost append is detected after a heartbeat response, once per heartbeat', () => {
    const node = leader();
    propose(node, 'lost');
    node.tick(1);
    const checks = appendsTo(2n, node.step(MessageType.HEARTBEAT_RESP, 2));
    expect(checks.map(({ index, entries: out }) => [index, out.length])).toEqual([[2, 0]]);
    expect(node.step(MessageType.HEARTBEAT_RESP, 2)).toEqual([]);
  });

  test('recovers after all inflight messages, or all their responses, were lost', () => {
    for (const lost of ['messages', 'responses'] as const) {
      const node = leader({ maxInflightMessages: 2 });
      for (const name of ['a', 'b', 'c']) propose(node, name);
      expect(follower(node, 2n)).toMatchObject({ inflightMessages: 2 });
      node.tick(1);
      const [check] = appendsTo(2n, node.step(MessageType.HEARTBEAT_RESP, 2));
      expect([check?.index, check?.entries.length]).toEqual([3, 0]);
      const response =
        lost === 'responses' ? { index: 3 } : { reject: true, index: 3, rejectHint: 1, logTerm: 1 };
      const next = appendsTo(2n, node.step(MessageType.APP_RESP, 2, response));
      expect(next.flatMap(({ entries: out }) => out.map(({ index }) => index))).toEqual(
        lost === 'responses' ? [4] : [2, 3, 4],
      );
    }
  });

  test('an update of the commit index needs no response, but probes and entries do', () => {
    const node = leader();
    const commitOnly = (sent: readonly Message[]) => appendsTo(2n, sent).map((item) => item.commitOnly);
    expect(commitOnly(propose(node, 'a'))).toEqual([false]);
    expect(commitOnly(node.acknowledge(3))).toEqual([true]);
    node.tick(1);
    expect(commitOnly(node.step(MessageType.HEARTBEAT_RESP, 2))).toEqual([false]);
  });

  test('a follower does not respond to an update of the commit index, unless its log differs', () => {
    const node = new SingleNode({ confState: confState(3) });
    const lead = { term: 1, commitOnly: true };
    node.step(MessageType.APP, 2, { ...lead, entries: entries(1, 1, 1), commitOnly: false });
    expect(node.step(MessageType.APP, 2, { ...lead, index: 2, logTerm: 1, commit: 1 })).toEqual([]);
    expect(node.raft.status.commit).toBe(1);
    // Outdated, as an overtaken message is.
    expect(node.step(MessageType.APP, 2, { ...lead, commit: 1 })).toEqual([]);
    const [rejection] = node.step(MessageType.APP, 2, { ...lead, index: 3, logTerm: 1, commit: 3 });
    expect(rejection).toMatchObject({ type: MessageType.APP_RESP, reject: true, index: 3, rejectHint: 2 });
  });

  test('heartbeats carry min(match, commit)', () => {
    const node = leader();
    propose(node, 'a');
    node.acknowledge(2);
    const beats = node.tick(1);
    expect(node.raft.status.commit).toBe(2);
    expect(beats.map(({ to, commit }) => [to, commit])).toEqual([
      [2n, 2],
      [3n, 1],
    ]);
  });

  test('sends an unreachable follower one message until it responds', () => {
    const node = leader();
    node.raft.reportUnreachable(2n);
    expect(appendsTo(2n, propose(node, 'a'))).toHaveLength(1);
    expect(appendsTo(2n, propose(node, 'b'))).toHaveLength(0);
    expect(appendsTo(2n, node.step(MessageType.HEARTBEAT_RESP, 2))).toHaveLength(0);
    expect(appendsTo(2n, propose(node, 'c'))).toHaveLength(1);
  });

  test('an acknowledgement of what was never sent halts the leader', () => {
    const node = leader();
    expect(() => node.step(MessageType.APP_RESP, 2, { index: 99 })).toThrow('never sent');
  });
});

describe('snapshots (Raft paper, section 7)', () => {
  const snapshotAt = (index: number, term = 1, voters = 3) => ({
    data: Buffer.alloc(0),
    metadata: { index, term, confState: confState(voters) },
  });

  /** A leader that has compacted the entries that follower 2 needs. */
  function compacted(): SingleNode {
    const node = leader();
    for (const name of ['a', 'b', 'c']) {
      propose(node, name);
      node.acknowledge(3);
    }
    node.storage.compact(4);
    node.storage.offerSnapshot(snapshotAt(4));
    node.raft.reportUnreachable(2n);
    return node;
  }

  test('a follower whose entries are compacted is sent a snapshot, and nothing else meanwhile', () => {
    const node = compacted();
    const sent = propose(node, 'd').filter(({ to }) => to === 2n);
    expect(sent.map(({ type, snapshot }) => [type, snapshot?.metadata?.index])).toEqual([
      [MessageType.SNAP, 4],
    ]);
    expect(follower(node, 2n)).toMatchObject({ state: 'snapshot', pendingSnapshot: 4 });
    expect(appendsTo(2n, propose(node, 'e'))).toEqual([]);
  });

  test('replication continues after the snapshot', () => {
    const node = compacted();
    propose(node, 'd');
    node.raft.reportSnapshot(2n, true);
    const sent = appendsTo(2n, node.step(MessageType.APP_RESP, 2, { index: 4 }));
    expect(sent.map(({ index, entries: out }) => [index, out.length])).toEqual([[4, 1]]);
    expect(follower(node, 2n)?.state).toBe('replicate');
  });

  test('a failed snapshot is sent again after the follower has responded', () => {
    const node = compacted();
    propose(node, 'd');
    node.raft.reportSnapshot(2n, false);
    expect(node.run()).toEqual([]);
    node.tick(1);
    expect(node.step(MessageType.HEARTBEAT_RESP, 2).map(({ type }) => type)).toEqual([MessageType.SNAP]);
  });

  test('after a transfer, nothing is sent until the follower has responded', () => {
    for (const succeeded of [true, false]) {
      const node = compacted();
      propose(node, 'd');
      node.raft.reportSnapshot(2n, succeeded);
      expect(propose(node, 'e').filter(({ to }) => to === 2n)).toEqual([]);
    }
  });

  test('no snapshot is sent to a follower that has been inactive since the last quorum check', () => {
    const node = compacted();
    node.tick(10);
    node.step(MessageType.HEARTBEAT_RESP, 3);
    node.tick(10);
    expect(propose(node, 'd').filter(({ type }) => type === MessageType.SNAP)).toEqual([]);
    expect(node.step(MessageType.HEARTBEAT_RESP, 2).map(({ type }) => type)).toContain(MessageType.SNAP);
  });

  test("a snapshot older than the follower's compacted log has no effect", () => {
    const node = new SingleNode({
      confState: confState(3),
      log: entries(1, 1, 1, 1, 1, 1),
      hardState: { term: 1, vote: 0n, commit: 5 },
      applied: 5,
    });
    node.storage.compact(5);
    expect(node.step(MessageType.SNAP, 2, { snapshot: snapshotAt(3) })).toMatchObject([{ index: 5 }]);
    expect(node.raft.status).toMatchObject({ lastIndex: 5, commit: 5 });
  });

  test('a snapshot is sent as soon as it is available', () => {
    const restarted = new SingleNode({ confState: confState(3), log: entries(1, 1, 1), applied: 2 });
    restarted.storage.compact(2);
    restarted.becomeLeader();
    const sent = restarted.step(MessageType.APP_RESP, 2, { reject: true, index: 2, rejectHint: 0 });
    expect(sent).toEqual([]);
    restarted.storage.offerSnapshot(snapshotAt(2));
    restarted.tick(1);
    expect(restarted.step(MessageType.HEARTBEAT_RESP, 2).map(({ type }) => type)).toEqual([MessageType.SNAP]);
  });

  test('a follower replaces its log with the snapshot, and acknowledges it after that write', () => {
    const node = new SingleNode({
      confState: confState(3),
      log: entries(1, 1),
      hardState: { term: 2, vote: 0n, commit: 0 },
    });
    const snapshot = snapshotAt(9, 2, 4);
    node.raft.step(message(MessageType.SNAP, 2, { term: 2, snapshot }));
    const ready = node.raft.ready();
    expect(ready.append?.snapshot).toBe(snapshot);
    expect(ready.append?.hardState?.commit).toBe(9);
    expect(ready.append?.messages).toMatchObject([{ type: MessageType.APP_RESP, index: 9, reject: false }]);
    expect(ready.committed).toEqual([]);
    node.storage.applySnapshot(snapshot);
    if (ready.append !== undefined) node.raft.appended(ready.append);
    expect(node.raft.status).toMatchObject({ lastIndex: 9, commit: 9, applied: 9, confState: confState(4) });
  });

  test('a follower that has the entries only commits them; a stale snapshot is acknowledged with the commit index', () => {
    const node = new SingleNode({
      confState: confState(3),
      log: entries(1, 1, 1, 1),
      hardState: { term: 1, vote: 0n, commit: 0 },
    });
    expect(node.step(MessageType.SNAP, 2, { snapshot: snapshotAt(2) })).toMatchObject([{ index: 2 }]);
    expect(node.raft.status).toMatchObject({ lastIndex: 3, commit: 2 });
    expect(node.step(MessageType.SNAP, 2, { snapshot: snapshotAt(1) })).toMatchObject([{ index: 2 }]);
    expect(node.readies.every(({ append }) => append?.snapshot === undefined)).toBe(true);
  });

  test('a member that was down for long catches up through a snapshot', () => {
    const cluster = new Cluster(3);
    cluster.elect(1);
    cluster.member(3).crash('nothing');
    const names = Array.from({ length: 50 }, (_, at) => `v${at}`);
    for (const name of names) cluster.propose(1, name);
    cluster.member(1).compact();
    cluster.propose(1, 'after');
    cluster.member(3).restart();
    cluster.tick(5);
    expect(cluster.member(3).history).toEqual([...names, 'after']);
    expect(cluster.member(3).storage.firstIndex()).toBeGreaterThan(50);
  });
});
