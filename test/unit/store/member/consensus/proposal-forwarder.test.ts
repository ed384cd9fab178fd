import { beforeEach, describe, expect, test } from 'vitest';
import { PutRequest } from '../../../../../src/proto/generated/etcd_rpc.ts';
import { type Message, MessageType } from '../../../../../src/proto/generated/raft.ts';
import { ANONYMOUS } from '../../../../../src/store/auth/types.ts';
import { ProposalForwarder } from '../../../../../src/store/member/consensus/proposal-forwarder.ts';
import { PendingProposals } from '../../../../../src/store/member/consensus/proposals.ts';
import { decodeRequest } from '../../../../../src/store/member/log/entry-codec.ts';
import type { RaftStatus } from '../../../../../src/store/raft/rawnode.ts';
import type { ProposalRejection } from '../../../../../src/store/raft/types.ts';

/** A fake of raft: the leader, the term, and the proposals that it has accepted. */
class FakeRaft {
  term = 1;
  leader = 0n;
  rejection: ProposalRejection | undefined = 'no leader';
  accepted: Buffer[] = [];
  readonly id: bigint;

  constructor(id: bigint) {
    this.id = id;
  }

  propose(data: readonly Buffer[]): ProposalRejection | undefined {
    if (this.rejection === undefined) this.accepted.push(...data);
    return this.rejection;
  }

  get status(): RaftStatus {
    return { leader: this.leader, term: this.term, id: this.id } as RaftStatus;
  }

  lead(term: number): void {
    this.term = term;
    this.leader = this.id;
    this.rejection = undefined;
  }

  follow(leader: bigint, term: number): void {
    this.term = term;
    this.leader = leader;
    this.rejection = 'no leader';
  }
}

const results: string[] = [];

function member(id: bigint) {
  const raft = new FakeRaft(id);
  const proposals = new PendingProposals({ member: id, boot: 3 }, 7_000);
  const sent: Message[] = [];
  const connected = new Set([1n, 2n]);
  const forwarder = new ProposalForwarder({
    self: id,
    boot: 3,
    raft,
    proposals,
    transport: {
      activeSince: (peer) => (connected.has(peer) ? 0 : undefined),
      send: (messages) => sent.push(...messages),
    },
  });
  const put = (key: string, valueBytes = 1, requiredTerm = 0): void => {
    const value = PutRequest.fromPartial({ key: Buffer.from(key), value: Buffer.alloc(valueBytes) });
    const clock = { monotonicMs: () => 0, wallMs: () => 1 };
    const proposal = proposals.register({ $case: 'put', value }, ANONYMOUS, requiredTerm, clock);
    proposal.then(
      () => results.push(`${key} done`),
      ({ message }) => results.push(`${key} ${message}`),
    );
    proposals.enqueue(proposal);
  };
  return { raft, proposals, forwarder, sent, connected, put };
}

const putKeys = (data: readonly Buffer[]): string[] =>
  data.map((bytes) => {
    const { kind } = decodeRequest(bytes);
    return kind?.$case === 'put' ? kind.value.key.toString() : '?';
  });

describe('proposals', () => {
  beforeEach(() => {
    results.length = 0;
  });

  test('wait for a leader, then go to it in one message', () => {
    const { raft, forwarder, sent, put } = member(1n);
    put('a');
    forwarder.flush();
    put('b');
    forwarder.flush();
    expect(sent).toEqual([]);
    raft.follow(2n, 5);
    forwarder.flush();
    expect(sent).toMatchObject([{ type: MessageType.PROP, from: 1n, to: 2n, term: 5 }]);
    expect(putKeys(sent[0]?.entries.map(({ data }) => data) ?? [])).toEqual(['a', 'b']);
    forwarder.flush();
    expect(sent).toHaveLength(1);
  });

  test('wait for the connection to the leader, because they would be lost without it', () => {
    const { raft, forwarder, sent, connected, put } = member(1n);
    raft.follow(2n, 5);
    connected.delete(2n);
    put('a');
    forwarder.flush();
    expect(sent).toEqual([]);
    connected.add(2n);
    forwarder.flush();
    expect(sent).toHaveLength(1);
  });

  test('are split by size', () => {
    const { raft, forwarder, sent, put } = member(1n);
    raft.follow(2n, 5);
    for (const key of ['a', 'b', 'c']) put(key, 700_000);
    forwarder.flush();
    expect(sent.map(({ entries }) => entries.length)).toEqual([1, 1, 1]);
    expect(new Set(sent.map(({ index }) => index)).size).toBe(3);
  });

  test('wait while leadership is being transferred', () => {
    const { raft, forwarder, put } = member(1n);
    raft.lead(4);
    raft.rejection = 'leadership is being transferred';
    put('a');
    forwarder.flush();
    expect(raft.accepted).toEqual([]);
    raft.lead(5);
    forwarder.flush();
    expect(putKeys(raft.accepted)).toEqual(['a']);
    expect(results).toEqual([]);
  });

  test('are retried with the next leader once it is certain that the first one has dropped them', () => {
    const { raft, proposals, forwarder, put } = member(1n);
    raft.lead(4);
    put('a');
    forwarder.flush();
    raft.follow(2n, 5);
    forwarder.flush();
    proposals.applied(4);
    // An entry of term 4 may still come: the new leader may have it.
    raft.lead(6);
    forwarder.flush();
    expect(putKeys(raft.accepted)).toEqual(['a']);
    proposals.applied(5);
    forwarder.flush();
    expect(putKeys(raft.accepted)).toEqual(['a', 'a']);
  });

  test('are not retried after their entry was applied', () => {
    const { raft, proposals, forwarder, put } = member(1n);
    raft.lead(4);
    put('a');
    forwarder.flush();
    proposals.remove(decodeRequest(raft.accepted[0] as Buffer).id)?.resolve(undefined);
    proposals.applied(5);
    raft.lead(6);
    forwarder.flush();
    expect([results, raft.accepted.length]).toEqual([['a done'], 1]);
  });

  test('are not retried if a snapshot may include them', () => {
    const { raft, proposals, forwarder, put } = member(1n);
    raft.follow(2n, 4);
    put('a');
    forwarder.flush();
    proposals.snapshotInstalled(4);
    proposals.applied(5);
    raft.lead(6);
    forwarder.flush();
    expect([raft.accepted, results]).toEqual([[], ['a etcdserver: leader changed']]);
  });

  test('are not sent after they have timed out', () => {
    const { raft, proposals, forwarder, put } = member(1n);
    put('a');
    forwarder.flush();
    proposals.expire(7_000);
    raft.lead(2);
    forwarder.flush();
    expect([raft.accepted, results]).toEqual([[], ['a etcdserver: request timed out']]);
  });

  test('of a leader, such as a lease expiry, fail in another term and are never forwarded', () => {
    const late = member(1n);
    late.put('a', 1, 4);
    late.raft.lead(5);
    late.forwarder.flush();
    expect([late.raft.accepted, results.splice(0)]).toEqual([[], ['a etcdserver: no leader']]);
    const deposed = member(1n);
    deposed.put('a', 1, 5);
    deposed.raft.follow(2n, 5);
    deposed.forwarder.flush();
    expect([deposed.sent, results.splice(0)]).toEqual([[], ['a etcdserver: no leader']]);
    const lost = member(1n);
    lost.raft.lead(4);
    lost.put('a', 1, 4);
    lost.forwarder.flush();
    lost.proposals.applied(5);
    lost.raft.lead(6);
    lost.forwarder.flush();
    expect([lost.raft.accepted.length, results]).toEqual([1, ['a etcdserver: leader changed']]);
  });

  test('are not resolved by entries of another member or an earlier boot', () => {
    const { proposals, put } = member(1n);
    put('a');
    expect(proposals.remove({ member: 1n, boot: 2, sequence: 1 })).toBeUndefined();
    expect(proposals.remove({ member: 2n, boot: 3, sequence: 1 })).toBeUndefined();
    expect(proposals.size).toBe(1);
  });
});

describe('a leader', () => {
  const forwarded = (...keys: string[]): Message[] => {
    const { raft, forwarder, sent, put } = member(2n);
    raft.follow(1n, 5);
    for (const key of keys) {
      put(key);
      forwarder.flush();
    }
    return sent;
  };

  test('accepts a forwarded message once, however often it arrives', () => {
    const { raft, forwarder } = member(1n);
    raft.lead(5);
    const [a, b] = forwarded('a', 'b') as [Message, Message];
    for (const message of [a, a, b, a, b]) forwarder.receive(message);
    expect(putKeys(raft.accepted)).toEqual(['a', 'b']);
  });

  test('ignores a message that arrives after a later one', () => {
    const { raft, forwarder } = member(1n);
    raft.lead(5);
    const [a, b] = forwarded('a', 'b') as [Message, Message];
    for (const message of [b, a]) forwarder.receive(message);
    expect(putKeys(raft.accepted)).toEqual(['b']);
  });

  test('ignores a message for another term', () => {
    const { raft, forwarder } = member(1n);
    raft.lead(6);
    for (const message of forwarded('a')) forwarder.receive(message);
    expect(raft.accepted).toEqual([]);
  });
});
