import { describe, expect, test } from 'vitest';
import { type Entry, type Message, MessageType } from '../../../../src/proto/generated/raft.ts';
import { RawNode } from '../../../../src/store/raft/rawnode.ts';
import type { LogAppend } from '../../../../src/store/raft/types.ts';
import { bytes, config, confState, entries, entry, message, SingleNode } from './harness.ts';
import { TestStorage } from './storage.ts';

describe('RawNode, a single voter', () => {
  test('leads once its vote is durable, and opens its term with an empty entry', () => {
    const storage = new TestStorage();
    const raft = new RawNode(config({ storage }));
    raft.campaign();
    const first = raft.ready();
    expect(first.softState).toEqual({ leader: 0n, role: 'candidate' });
    expect(first.append).toEqual({
      snapshot: undefined,
      entries: [],
      hardState: { term: 1, vote: 1n, commit: 0 },
      messages: [],
    });
    expect(raft.hasReady()).toBe(false);
    raft.appended(first.append as LogAppend);
    const second = raft.ready();
    expect(second.softState).toEqual({ leader: 1n, role: 'leader' });
    expect(second.append?.entries).toEqual([entry(1, 1, '')]);
    expect(second.committed).toEqual([]);
  });

  test('a batch of proposals costs one ready to write it and one to apply it', () => {
    const node = new SingleNode();
    node.becomeLeader();
    node.readies.length = 0;
    expect(node.raft.propose([bytes('a'), bytes('b')])).toBeUndefined();
    node.run();
    expect(node.readies).toHaveLength(2);
    expect(node.readies[0]?.append?.entries).toEqual([entry(2, 1, 'a'), entry(3, 1, 'b')]);
    expect(node.readies[0]?.committed).toEqual([]);
    expect(node.readies[1]?.append).toBeUndefined();
    expect(node.readies[1]?.committed).toEqual([entry(2, 1, 'a'), entry(3, 1, 'b')]);
  });

  test('one write is in progress at a time, and proposals are batched meanwhile', () => {
    const node = new SingleNode();
    node.becomeLeader();
    const { raft, storage } = node;
    raft.propose([bytes('a')]);
    const { append } = raft.ready();
    raft.propose([bytes('b')]);
    raft.propose([bytes('c')]);
    expect(raft.hasReady()).toBe(false);
    expect(raft.ready().append).toBeUndefined();
    storage.append(append?.entries ?? []);
    raft.appended(append as LogAppend);
    const next = raft.ready();
    expect(next.append?.entries.map(({ data }) => data.toString())).toEqual(['b', 'c']);
    expect(next.committed.map(({ data }) => data.toString())).toEqual(['a']);
  });

  test('the commit index is included in the next write, and causes none of its own', () => {
    const node = new SingleNode();
    node.becomeLeader();
    expect(node.readies.at(-1)?.append).toBeUndefined();
    node.readies.length = 0;
    node.raft.propose([bytes('a')]);
    node.run();
    expect(node.readies[0]?.append?.hardState).toEqual({ term: 1, vote: 1n, commit: 1 });
  });

  test('elects itself by the clock, within two election timeouts', () => {
    const node = new SingleNode();
    node.tick(20);
    expect(node.raft.status).toMatchObject({ role: 'leader', term: 1, commit: 1, applied: 1 });
  });

  test('after a restart applies the entries of the old term with the first of its own', () => {
    const node = new SingleNode({
      log: entries(1, 1, 1, 1),
      hardState: { term: 1, vote: 1n, commit: 1 },
      applied: 1,
    });
    node.becomeLeader();
    expect(node.committed.map(({ index }) => index)).toEqual([2, 3, 4]);
    expect(node.raft.status.term).toBe(2);
  });

  test('a log that ends before the applied index is rejected', () => {
    expect(() => new SingleNode({ log: entries(1, 1), applied: 3 })).toThrow('log lost');
  });

  test('a term known only by an entry is not used again', () => {
    const node = new SingleNode({ log: entries(1, 1, 5), hardState: { term: 4, vote: 1n, commit: 0 } });
    expect(node.raft.status).toMatchObject({ term: 5, vote: 0n });
  });
});

describe('RawNode, its contract', () => {
  test('appended() accepts only the write in progress, and only after the storage has it', () => {
    const node = new SingleNode();
    node.becomeLeader();
    node.raft.propose([bytes('a')]);
    const { append } = node.raft.ready();
    expect(() => node.raft.appended({ ...(append as LogAppend) })).toThrow('not the one in progress');
    expect(() => node.raft.appended(append as LogAppend)).toThrow('before the storage held it');
  });

  test('proposals are accepted all or none, within maxUncommittedBytes', () => {
    const node = new SingleNode({ confState: confState(3), maxUncommittedBytes: 10 });
    node.becomeLeader();
    const { raft } = node;
    const last = raft.status.lastIndex;
    expect(raft.propose([bytes('123456'), bytes('12345')])).toBe('uncommitted log is full');
    expect(raft.status.lastIndex).toBe(last);
    expect(raft.propose([bytes('123456789012345')])).toBeUndefined();
    expect(raft.propose([bytes('1')])).toBe('uncommitted log is full');
    expect(raft.propose([bytes('')])).toBeUndefined();
    node.run();
    node.acknowledge(2);
    expect(raft.propose([bytes('12345'), bytes('12345')])).toBeUndefined();
    expect(raft.propose([bytes('1')])).toBe('uncommitted log is full');
  });

  test('committing entries of older terms does not free the budget for proposals', () => {
    const log = entries(1, 1, 1, 1);
    const hardState = { term: 1, vote: 0n, commit: 0 };
    const node = new SingleNode({ confState: confState(3), log, hardState, maxUncommittedBytes: 10 });
    node.becomeLeader();
    expect(node.raft.propose([bytes('1234567890')])).toBeUndefined();
    node.run();
    node.step(MessageType.APP_RESP, 2, { index: 4 });
    expect(node.raft.status.commit).toBe(4);
    expect(node.raft.propose([bytes('1')])).toBe('uncommitted log is full');
  });

  test('rejects proposals unless it is the leader', () => {
    const node = new SingleNode({ confState: confState(3) });
    expect(node.raft.propose([bytes('a')])).toBe('no leader');
    node.step(MessageType.HEARTBEAT, 2, { term: 1 });
    expect(node.raft.propose([bytes('a')])).toBe('no leader');
    expect(new SingleNode({ id: 9n, confState: confState(3) }).raft.propose([bytes('a')])).toBe(
      'not a voter',
    );
  });

  test('an acknowledgement is sent after the write, not before', () => {
    const node = new SingleNode({ confState: confState(3) });
    const { raft } = node;
    raft.step({ ...append(2, 0, 0, [entry(1, 1)]), term: 1 });
    const ready = raft.ready();
    expect(ready.messages).toEqual([]);
    expect(ready.append?.messages.map(({ type, index }) => [type, index])).toEqual([
      [MessageType.APP_RESP, 1],
    ]);
    expect(ready.append?.hardState).toEqual({ term: 1, vote: 0n, commit: 0 });
  });

  test('vote responses are sent after the write that contains the term and the vote', () => {
    const { raft } = new SingleNode({ confState: confState(3) });
    raft.step(message(MessageType.VOTE, 2, { term: 3 }));
    raft.step(message(MessageType.VOTE, 3, { term: 3 }));
    const ready = raft.ready();
    expect(ready.messages).toEqual([]);
    expect(ready.append?.hardState).toEqual({ term: 3, vote: 2n, commit: 0 });
    expect(ready.append?.messages.map(({ to, reject }) => [to, reject])).toEqual([
      [2n, false],
      [3n, true],
    ]);
  });

  test('an acknowledgement waits for the write that holds its entries, also when it comes during another', () => {
    const node = new SingleNode({ confState: confState(3) });
    const { raft, storage } = node;
    raft.step(append(2, 0, 0, [entry(1, 1)]));
    const { append: first } = raft.ready();
    raft.step(append(2, 1, 1, [entry(2, 1)], 2));
    expect(raft.ready()).toMatchObject({ append: undefined, messages: [], committed: [] });
    expect(first?.messages.map(({ index }) => index)).toEqual([1]);
    storage.append(first?.entries ?? []);
    raft.appended(first as LogAppend);
    const second = raft.ready();
    expect(second.append?.messages.map(({ index }) => index)).toEqual([2]);
    // Entry 2 is committed in the cluster, but not durable here.
    expect(second.committed.map(({ index }) => index)).toEqual([1]);
  });

  test('an entry overwritten while it was written is neither acknowledged nor applied', () => {
    const node = new SingleNode({ confState: confState(3) });
    const { raft, storage } = node;
    raft.step(append(2, 0, 0, [entry(1, 1), entry(2, 1)]));
    const { append: first } = raft.ready();
    raft.step({ ...append(3, 1, 1, [entry(2, 2)], 2), term: 2 });
    storage.append(first?.entries ?? []);
    raft.appended(first as LogAppend);
    expect(raft.durableIndex).toBe(1);
    const second = raft.ready();
    expect(second.committed.map(({ index }) => index)).toEqual([1]);
    expect(second.append?.entries).toEqual([entry(2, 2)]);
    storage.append(second.append?.entries ?? []);
    raft.appended(second.append as LogAppend);
    expect(raft.ready().committed).toEqual([entry(2, 2)]);
  });

  test('a commit index past the end of the log halts it', () => {
    const node = new SingleNode({ confState: confState(3), log: entries(1, 1) });
    expect(() => node.step(MessageType.HEARTBEAT, 2, { term: 1, commit: 2 })).toThrow('log lost');
  });

  test('two leaders in one term halt it', () => {
    const node = new SingleNode({ confState: confState(3) });
    node.becomeLeader();
    expect(() => node.step(MessageType.APP, 2)).toThrow('two leaders in term 1');
  });

  test('ignores messages for other members, local message types, and responses from unknown members', () => {
    const node = new SingleNode({ confState: confState(3) });
    node.becomeLeader();
    const before = JSON.stringify(node.raft.status, (_, value) =>
      typeof value === 'bigint' ? `${value}` : value,
    );
    node.step(MessageType.HEARTBEAT, 2, { to: 3n, term: 99 });
    for (const type of [MessageType.HUP, MessageType.BEAT, MessageType.PROP, MessageType.CHECK_QUORUM]) {
      node.step(type, 2);
    }
    node.step(MessageType.APP_RESP, 9, { index: 1 });
    node.step(MessageType.HEARTBEAT_RESP, 9);
    const after = JSON.stringify(node.raft.status, (_, value) =>
      typeof value === 'bigint' ? `${value}` : value,
    );
    expect(after).toBe(before);
  });

  function append(from: number, index: number, logTerm: number, sent: Entry[], commit = 0): Message {
    return message(MessageType.APP, from, { index, logTerm, entries: sent, commit });
  }
});
