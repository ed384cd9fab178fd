import { describe, expect, test } from 'vitest';
import { MessageType } from '../../../../src/proto/generated/raft.ts';
import { ReadRounds } from '../../../../src/store/raft/readonly.ts';
import { bytes, confState, SingleNode } from './harness.ts';

const VOTERS = new Set([1n, 2n, 3n]);
const request = (name: string, from = 1n) => ({ context: bytes(name), from });

describe('ReadRounds', () => {
  test('a round confirms the requests that preceded it, at the commit index of its start', () => {
    const rounds = new ReadRounds();
    rounds.add(request('a'));
    rounds.add(request('b', 3n));
    rounds.begin(1n, 7);
    rounds.add(request('late'));
    const confirmed = rounds.acknowledge(2n, rounds.context, VOTERS);
    expect(confirmed?.index).toBe(7);
    expect(confirmed?.requests).toEqual([request('a'), request('b', 3n)]);
    expect([rounds.isRoundActive, rounds.hasWaiting, rounds.context.length]).toEqual([false, true, 0]);
  });

  test('a response to an earlier round confirms nothing', () => {
    const rounds = new ReadRounds();
    rounds.add(request('a'));
    rounds.begin(1n, 1);
    const old = rounds.context;
    rounds.reset();
    rounds.add(request('b'));
    rounds.begin(1n, 2);
    expect(rounds.context.equals(old)).toBe(false);
    expect(rounds.acknowledge(2n, old, VOTERS)).toBeUndefined();
    expect(rounds.acknowledge(2n, Buffer.alloc(0), VOTERS)).toBeUndefined();
    expect(rounds.acknowledge(2n, rounds.context, VOTERS)?.index).toBe(2);
  });

  test('needs a majority of the voters; duplicates count once, and learners not at all', () => {
    const rounds = new ReadRounds();
    const five = new Set([1n, 2n, 3n, 4n, 5n]);
    rounds.add(request('a'));
    rounds.begin(1n, 1);
    const { context } = rounds;
    expect(rounds.acknowledge(2n, context, five)).toBeUndefined();
    expect(rounds.acknowledge(2n, context, five)).toBeUndefined();
    expect(rounds.acknowledge(9n, context, five)).toBeUndefined();
    expect(rounds.acknowledge(3n, context, five)).toBeDefined();
  });

  test('discards the requests of the previous term', () => {
    const rounds = new ReadRounds();
    rounds.add(request('a'));
    rounds.reset();
    expect([rounds.hasWaiting, rounds.isRoundActive]).toEqual([false, false]);
  });

  test('rejects requests beyond its limit', () => {
    const rounds = new ReadRounds();
    let accepted = 0;
    while (rounds.add(request('x'))) accepted++;
    expect(accepted).toBe(4096);
  });
});

describe('read index (thesis, section 6.4)', () => {
  const states = (node: SingleNode) =>
    node.readies.flatMap(({ readStates }) =>
      readStates.map(({ context, index }) => `${context.toString()}@${index}`),
    );

  test('a single voter confirms a read immediately', () => {
    const node = new SingleNode();
    node.becomeLeader();
    expect(node.raft.readIndex(bytes('a'))).toBe(true);
    const ready = node.raft.ready();
    expect(ready.readStates).toEqual([{ context: bytes('a'), index: 1 }]);
    expect(ready.append).toBeUndefined();
  });

  test('is rejected without a leader', () => {
    expect(new SingleNode().raft.readIndex(bytes('a'))).toBe(false);
  });

  test('waits for the first commit of the term, then for a round of heartbeats', () => {
    const node = new SingleNode({ confState: confState(3) });
    node.becomeLeader();
    node.raft.readIndex(bytes('a'));
    expect(node.run()).toEqual([]);
    const round = node.acknowledge(2).filter(({ type }) => type === MessageType.HEARTBEAT);
    expect(round.map(({ to }) => to)).toEqual([2n, 3n]);
    expect(states(node)).toEqual([]);
    node.step(MessageType.HEARTBEAT_RESP, 3, { context: round[0]?.context ?? bytes('') });
    expect(states(node)).toEqual(['a@1']);
  });

  test('requests that come in during a round share the next one', () => {
    const node = new SingleNode({ confState: confState(3) });
    node.becomeLeader();
    node.acknowledge(2);
    node.raft.readIndex(bytes('a'));
    const [first] = node.run();
    node.raft.readIndex(bytes('b'));
    node.raft.readIndex(bytes('c'));
    expect(node.run()).toEqual([]);
    const [second, other] = node.step(MessageType.HEARTBEAT_RESP, 2, {
      context: first?.context ?? bytes(''),
    });
    expect(states(node)).toEqual(['a@1']);
    expect([second?.type, other?.type]).toEqual([MessageType.HEARTBEAT, MessageType.HEARTBEAT]);
    node.step(MessageType.HEARTBEAT_RESP, 2, { context: second?.context ?? bytes('') });
    expect(states(node)).toEqual(['a@1', 'b@1', 'c@1']);
  });

  test('a round whose messages were lost is repeated with the next heartbeat', () => {
    const node = new SingleNode({ confState: confState(3) });
    node.becomeLeader();
    node.acknowledge(2);
    node.raft.readIndex(bytes('a'));
    const [lost] = node.run();
    const [again] = node.tick(1).filter(({ type }) => type === MessageType.HEARTBEAT);
    expect(again?.context).toEqual(lost?.context);
  });

  test('a follower forwards the request to its leader and returns the result', () => {
    const node = new SingleNode({ confState: confState(3), log: [] });
    node.step(MessageType.HEARTBEAT, 2, { term: 4 });
    node.raft.readIndex(bytes('a'));
    const [forwarded] = node.run();
    expect([forwarded?.type, forwarded?.to, forwarded?.context.toString()]).toEqual([
      MessageType.READ_INDEX,
      2n,
      'a',
    ]);
    node.step(MessageType.READ_INDEX_RESP, 2, { context: bytes('a'), index: 9 });
    expect(states(node)).toEqual(['a@9']);
  });

  test('a leader responds to the follower that made the request', () => {
    const node = new SingleNode({ confState: confState(3) });
    node.becomeLeader();
    node.acknowledge(2);
    const [round] = node.step(MessageType.READ_INDEX, 3, { context: bytes('q') });
    const responses = node.step(MessageType.HEARTBEAT_RESP, 2, { context: round?.context ?? bytes('') });
    expect(responses.map(({ type, to, index }) => [type, to, index])).toEqual([
      [MessageType.READ_INDEX_RESP, 3n, 1],
    ]);
    expect(responses[0]?.context).toEqual(bytes('q'));
  });

  test('a deposed leader never confirms its pending reads', () => {
    const node = new SingleNode({ confState: confState(3) });
    node.becomeLeader();
    node.acknowledge(2);
    node.raft.readIndex(bytes('a'));
    const [round] = node.run();
    node.step(MessageType.HEARTBEAT, 3, { term: 9 });
    node.step(MessageType.HEARTBEAT_RESP, 2, { context: round?.context ?? bytes('') });
    expect(states(node)).toEqual([]);
  });
});
