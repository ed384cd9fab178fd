import { describe, expect, test } from 'vitest';
import { etcdError } from '../../../../../src/lib/etcd-errors.ts';
import { silentLog } from '../../../../../src/lib/io/log.ts';
import {
  type AlarmRequest,
  AlarmRequest_AlarmAction,
  AlarmType,
  type HashKVResponse,
} from '../../../../../src/proto/generated/etcd_rpc.ts';
import {
  CorruptionChecker,
  type CorruptionCheckerDeps,
} from '../../../../../src/store/member/tasks/corruption-checker.ts';
import { VirtualClock } from '../../../../sim/clock.ts';

const HOUR = 3_600_000;

/** A member's state. Two states with the same `content` have the same keys. */
interface State {
  revision: number;
  compacted: number;
  content: number;
}

function stateHash({ revision, compacted, content }: State, at: number): HashKVResponse {
  if (at > revision) throw etcdError('futureRevision');
  if (at !== 0 && at < compacted) throw etcdError('compacted');
  const hashed = at === 0 ? revision : at;
  const header = { clusterId: 0n, memberId: 0n, revision: hashed, raftTerm: 2 };
  return {
    header,
    hash: content * 1_000_000 + hashed * 1_000 + compacted,
    compactRevision: compacted,
    hashRevision: hashed,
  };
}

/** Three members with their states, as member 1 sees them. */
class FakeCluster {
  readonly clock = new VirtualClock();
  intervalMs = HOUR;
  leader = 1n;
  corrupt = false;
  readFailures = 0;
  readonly raised: bigint[] = [];
  readonly requests: { member: bigint; atMs: number }[] = [];
  inFlight = 0;
  readonly states = new Map<bigint, State>(
    [1n, 2n, 3n].map((id) => [id, { revision: 10, compacted: 3, content: 5 }]),
  );

  state(id: bigint): State {
    const state = this.states.get(id);
    if (state === undefined) throw new Error(`no member ${id}`);
    return state;
  }

  others(): readonly bigint[] {
    return [2n, 3n];
  }

  async linearizable(): Promise<void> {
    if (this.readFailures-- > 0) throw etcdError('noLeader');
  }

  async hash(revision: number): Promise<HashKVResponse> {
    return stateHash(this.state(1n), revision);
  }

  async remoteHash(member: bigint, revision: number): Promise<HashKVResponse> {
    this.requests.push({ member, atMs: this.clock.monotonicMs() });
    this.inFlight++;
    expect(this.inFlight).toBe(1);
    await new Promise<void>((resolve) => {
      this.clock.schedule(50, resolve);
    });
    this.inFlight--;
    return stateHash(this.state(member), revision);
  }

  async raise(member: bigint): Promise<void> {
    this.raised.push(member);
    this.corrupt = true;
  }

  /** Starts, and lets time pass. */
  async run(ms: number): Promise<CorruptionChecker> {
    const check = new CorruptionChecker(createDeps(this));
    check.start();
    await this.clock.advance(ms);
    return check;
  }
}

function createDeps(fake: FakeCluster): CorruptionCheckerDeps {
  return {
    self: 1n,
    clock: fake.clock,
    log: silentLog,
    cluster: { nameOf: (member: bigint) => `m${member}` },
    options: {
      get hashCheckMs() {
        return fake.intervalMs;
      },
    },
    raft: {
      get status() {
        return { leader: fake.leader, confState: { voters: [1n, ...fake.others()], learners: [] } };
      },
    },
    alarms: { isRaised: (alarm: AlarmType) => alarm === AlarmType.Corrupt && fake.corrupt },
    loop: { readIndex: () => fake.linearizable() },
    store: {
      hash: async (revision: number) => {
        const { hash, hashRevision, compactRevision } = await fake.hash(revision);
        return { hash, revision: hashRevision, compactedRevision: compactRevision };
      },
    },
    peerClient: { hashKv: (member: bigint, revision: number) => fake.remoteHash(member, revision) },
    proposer: {
      propose: ({ value }: { value: AlarmRequest }) => {
        expect(value).toMatchObject({
          action: AlarmRequest_AlarmAction.Activate,
          alarm: AlarmType.Corrupt,
        });
        return fake.raise(value.memberID);
      },
    },
  } as unknown as CorruptionCheckerDeps;
}

describe('a member that starts', () => {
  test('compares itself with the leader, and finds nothing', async () => {
    const fake = new FakeCluster();
    fake.leader = 2n;
    await fake.run(60_000);
    expect(fake.requests.map(({ member }) => member)).toEqual([2n]);
    expect(fake.raised).toEqual([]);
  });

  test('raises the alarm for itself if it differs', async () => {
    const fake = new FakeCluster();
    fake.leader = 2n;
    fake.state(1n).content = 6;
    await fake.run(60_000);
    expect(fake.raised).toEqual([1n]);
  });

  test('waits for a leader', async () => {
    const fake = new FakeCluster();
    fake.leader = 2n;
    fake.readFailures = 5;
    fake.state(1n).content = 6;
    await fake.run(10_000);
    expect(fake.requests).toEqual([]);
    await fake.clock.advance(60_000);
    expect(fake.raised).toEqual([1n]);
  });

  test('compares itself with the others if it is the leader', async () => {
    const fake = new FakeCluster();
    fake.state(1n).content = 6;
    await fake.run(60_000);
    expect(fake.raised).toEqual([1n]);
  });

  test('does not skip the comparison if there is an election just then', async () => {
    const fake = new FakeCluster();
    fake.leader = 0n;
    fake.state(1n).content = 6;
    await fake.run(15_000);
    fake.leader = 1n;
    await fake.clock.advance(60_000);
    expect(fake.raised).toEqual([1n]);
  });
});

describe('a leader', () => {
  test('compares with each of the others, one after the other, once an interval', async () => {
    const fake = new FakeCluster();
    const check = await fake.run(3 * HOUR + 60_000);
    expect(fake.requests.map(({ member }) => member)).toEqual([2n, 3n, 2n, 3n, 2n, 3n, 2n, 3n]);
    const [first, second] = fake.requests;
    expect((second?.atMs ?? 0) - (first?.atMs ?? 0)).toBeGreaterThanOrEqual(1_000);
    expect(fake.raised).toEqual([]);
    check.stop();
    await fake.clock.advance(5 * HOUR);
    expect(fake.requests).toHaveLength(8);
  });

  test('raises the alarm for the member that differs', async () => {
    const fake = new FakeCluster();
    fake.state(3n).content = 6;
    await fake.run(HOUR + 60_000);
    expect(fake.raised).toEqual([3n]);
    // Raised once: there is nothing more to find out.
    await fake.clock.advance(3 * HOUR);
    expect(fake.raised).toEqual([3n]);
  });

  test('raises the alarm for itself if most others differ', async () => {
    const fake = new FakeCluster();
    fake.state(1n).content = 6;
    await fake.run(HOUR + 60_000);
    expect(fake.raised).toEqual([1n]);
  });

  test('of two members raises the alarm for the other one', async () => {
    const fake = new FakeCluster();
    fake.others = () => [2n];
    fake.state(2n).content = 6;
    await fake.run(HOUR + 60_000);
    expect(fake.raised).toEqual([2n]);
  });

  test('waits for a member that is behind', async () => {
    const fake = new FakeCluster();
    const behind = fake.state(2n);
    behind.revision = 4;
    behind.content = 6;
    await fake.run(12_000);
    expect(fake.raised).toEqual([]);
    behind.revision = 12;
    await fake.clock.advance(120_000);
    expect(fake.raised).toEqual([2n]);
  });

  test('does not mistake a different compaction for corruption', async () => {
    const fake = new FakeCluster();
    fake.state(2n).compacted = 4;
    fake.state(2n).content = 6;
    await fake.run(300_000);
    expect(fake.raised).toEqual([]);
    // It has retried a few times, and then moved on to the next member.
    expect(fake.requests.filter(({ member }) => member === 2n)).toHaveLength(6);
    expect(fake.requests.at(-1)?.member).toBe(3n);
    fake.state(1n).compacted = 4;
    fake.state(3n).compacted = 4;
    await fake.clock.advance(HOUR + 60_000);
    expect(fake.raised).toEqual([2n]);
  });

  test('raises the alarm only if it finds a difference twice', async () => {
    const fake = new FakeCluster();
    const remoteHash = fake.remoteHash.bind(fake);
    let responses = 0;
    fake.remoteHash = async (member, revision) => {
      const response = await remoteHash(member, revision);
      return ++responses === 1 ? { ...response, hash: 1 } : response;
    };
    await fake.run(60_000);
    expect(responses).toBe(3);
    expect(fake.raised).toEqual([]);
  });

  test('skips a member that does not respond', async () => {
    const fake = new FakeCluster();
    const remoteHash = fake.remoteHash.bind(fake);
    fake.remoteHash = async (member, revision) => {
      if (member === 2n) throw etcdError('timedOut');
      return remoteHash(member, revision);
    };
    fake.state(3n).content = 6;
    await fake.run(HOUR + 60_000);
    expect(fake.raised).toEqual([3n]);
  });

  test('compares nothing after it has lost leadership, or while the alarm is raised', async () => {
    const fake = new FakeCluster();
    await fake.run(HOUR / 2);
    fake.requests.length = 0;
    fake.leader = 2n;
    await fake.clock.advance(HOUR);
    fake.leader = 1n;
    fake.corrupt = true;
    await fake.clock.advance(HOUR);
    expect(fake.requests).toEqual([]);
    fake.corrupt = false;
    await fake.clock.advance(HOUR);
    expect(fake.requests).not.toEqual([]);
  });

  test('compares nothing with an interval of 0', async () => {
    const fake = new FakeCluster();
    fake.intervalMs = 0;
    fake.leader = 2n;
    await fake.run(10 * HOUR);
    expect(fake.requests).toEqual([]);
  });

  test('leaves no timer when it is stopped, so that the process can exit', async () => {
    const fake = new FakeCluster();
    fake.leader = 2n;
    const due = new Set<object>();
    const schedule = fake.clock.schedule.bind(fake.clock);
    fake.clock.schedule = (ms, run) => {
      const timer = schedule(ms, () => {
        due.delete(timer);
        run();
      });
      due.add(timer);
      return {
        cancel: () => {
          if (due.delete(timer)) timer.cancel();
        },
      };
    };
    const check = await fake.run(1_000);
    expect(due.size).toBe(1);
    check.stop();
    await fake.clock.advance(0);
    expect(due.size).toBe(0);
    expect(fake.requests).toEqual([]);
  });
});
