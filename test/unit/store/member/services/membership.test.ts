import { beforeEach, describe, expect, test, vi } from 'vitest';
import { ConfetdError } from '../../../../../src/lib/errors.ts';
import {
  MemberAddRequest,
  MemberPromoteRequest,
  MemberRemoveRequest,
  MemberUpdateRequest,
} from '../../../../../src/proto/generated/etcd_rpc.ts';
import { MemberChange_Kind as Kind, type MemberChange } from '../../../../../src/proto/generated/member.ts';
import type { PeerRequest, PeerResponse } from '../../../../../src/proto/generated/peer.ts';
import { memberId } from '../../../../../src/store/cluster/identity.ts';
import type { Member } from '../../../../../src/store/cluster/members.ts';
import { Leadership, type LeadershipDeps } from '../../../../../src/store/member/consensus/leadership.ts';
import { Membership, type MembershipDeps } from '../../../../../src/store/member/services/membership.ts';
import type { FollowerStatus, RaftStatus } from '../../../../../src/store/raft/rawnode.ts';
import { VirtualClock } from '../../../../sim/clock.ts';

const NOT_ENOUGH = 'etcdserver: re-configuration failed due to not enough started members';
const UNHEALTHY = 'etcdserver: unhealthy cluster';
const SELF = 1n;

/** A leader's view of a cluster, which the tests shape. */
class FakeCluster {
  readonly clock = new VirtualClock();
  strictReconfigCheck = true;
  leader = SELF;
  table: Member[] = [];
  readonly removed = new Set<bigint>();
  /** Member ID → the time since which it has been connected. */
  readonly active = new Map<bigint, number>();
  readonly match = new Map<bigint, number>();
  readonly proposed: MemberChange[] = [];
  readonly forwarded: PeerRequest['kind'][] = [];
  leaderResponse: PeerResponse | undefined;
  /** What happens while a call to the leader is in flight. If it throws, the call fails. */
  duringCall = (_change: MemberChange): void => {};
  duringRead = (): void => {};
  gate: Promise<void> = Promise.resolve();

  constructor(...members: Member[]) {
    this.table = members;
    for (const { id } of members) if (id !== SELF) this.active.set(id, 0);
  }

  status(): RaftStatus {
    const progress = this.table.map(({ id, isLearner }): FollowerStatus => {
      const match = this.match.get(id) ?? 0;
      const rest = {
        next: match + 1,
        pendingSnapshot: 0,
        recentActive: true,
        inflightMessages: 0,
        inflightBytes: 0,
      };
      return { id, isLearner, state: 'replicate', match, ...rest };
    });
    const confState = { voters: [], learners: [] };
    const log = { term: 2, vote: 0n, commit: 9, applied: 9, lastIndex: 9, confState };
    return { id: SELF, leader: this.leader, role: 'leader', ...log, progress };
  }

  async propose(change: MemberChange): Promise<readonly Member[]> {
    await this.gate;
    this.proposed.push(change);
    const { kind, member } = change;
    if (member !== undefined) {
      const others = this.table.filter(({ id }) => id !== member.id);
      this.table = kind === Kind.REMOVE ? others : [...others, member];
    }
    return this.table;
  }

  async callLeader(request: PeerRequest['kind']): Promise<PeerResponse | undefined> {
    this.forwarded.push(request);
    if (request?.$case === 'changeMembers') this.duringCall(request.value);
    return this.leaderResponse;
  }
}

function createDeps(fake: FakeCluster): MembershipDeps {
  const raft = {
    get status() {
      return fake.status();
    },
  };
  const deps = {
    self: SELF,
    requestTimeoutMs: 7_000,
    clock: fake.clock,
    options: {
      clusterToken: 'tok',
      peerListener: 'open',
      get strictReconfigCheck() {
        return fake.strictReconfigCheck;
      },
    },
    raft,
    cluster: { members: () => fake.table, isRemoved: (id: bigint) => fake.removed.has(id) },
    transport: { activeSince: (id: bigint) => fake.active.get(id) },
    loop: {
      readIndex: async () => fake.duringRead(),
      withRaft: (action: (node: unknown) => void) =>
        action({ transferLeadership: (to: bigint) => (fake.leader = to) }),
    },
    proposer: { changeMembers: async (change: MemberChange) => ({ members: await fake.propose(change) }) },
    peerClient: { callLeader: (request: PeerRequest['kind']) => fake.callLeader(request) },
  } as unknown as MembershipDeps & LeadershipDeps;
  return { ...deps, leadership: new Leadership(deps) };
}

const started = (id: bigint): Member => ({ ...unstarted(id), name: `m${id}` });
const unstarted = (id: bigint): Member => ({
  id,
  name: '',
  peerUrls: [`http://10.0.0.${id}:2380`],
  clientUrls: [],
  isLearner: false,
});
const learner = (id: bigint): Member => ({ ...unstarted(id), isLearner: true });
const adding = (url = 'http://10.0.0.9:2380', isLearner = false) =>
  MemberAddRequest.fromPartial({ peerURLs: [url], isLearner });
const removing = (ID: bigint) => MemberRemoveRequest.fromPartial({ ID });
const promoting = (ID: bigint) => MemberPromoteRequest.fromPartial({ ID });

/** Resolves with the message of the rejection, or with '' on success. */
const errorMessage = (change: Promise<unknown>): Promise<string> =>
  change.then(
    () => '',
    (error: Error) => error.message,
  );

let fake: FakeCluster;
let membership: Membership;
async function cluster(...members: Member[]): Promise<void> {
  fake = new FakeCluster(...members);
  membership = new Membership(createDeps(fake));
  // All members have been connected for a long time.
  await fake.clock.advance(60_000);
}

describe('adding', () => {
  beforeEach(() => cluster(started(1n), started(2n), started(3n)));

  test('derives the ID from the URLs, the token and the time, as etcd does', async () => {
    const { member, members } = await membership.add(adding());
    const seconds = Math.floor(fake.clock.wallMs() / 1_000);
    expect(member?.ID).toBe(memberId(['http://10.0.0.9:2380'], 'tok', seconds));
    expect(member).toMatchObject({ name: '', peerURLs: ['http://10.0.0.9:2380'], isLearner: false });
    expect(members.map(({ ID }) => ID)).toContain(member?.ID);
    expect(fake.proposed).toMatchObject([{ kind: Kind.ADD, id: undefined }]);
  });

  test('learners that promote themselves are added at once, and several at a time', async () => {
    fake.active.delete(3n);
    const add = (host: number) =>
      membership.add({ ...adding(`http://10.0.1.${host}:2380`, true), autoPromote: true });
    for (let host = 0; host < 8; host++) expect(await add(host)).toMatchObject({ autoPromote: true });
    expect(await errorMessage(add(8))).toContain('too many learner');
  });

  test('a member that is added again within a second of its removal gets another ID', async () => {
    const first = await membership.add(adding());
    const id = first.member?.ID ?? 0n;
    fake.removed.add(id);
    fake.table = fake.table.filter((member) => member.id !== id);
    const second = await membership.add(adding());
    expect(second.member?.ID).not.toBe(id);
  });

  test.each([[], ['nonsense'], ['http://x'], ['http://a:1', 'http://b:1/p']])(
    'invalid URLs are rejected: %j',
    async (...peerURLs) => {
      const request = MemberAddRequest.fromPartial({ peerURLs: peerURLs.flat() });
      expect(await errorMessage(membership.add(request))).toBe('etcdserver: given member URLs are invalid');
      const update = MemberUpdateRequest.fromPartial({ ID: 1n, peerURLs: peerURLs.flat() });
      expect(await errorMessage(membership.update(update))).toBe('etcdserver: given member URLs are invalid');
      expect(fake.proposed).toEqual([]);
    },
  );

  test('a URL that is in use is rejected without a proposal', async () => {
    expect(await errorMessage(membership.add(adding('http://10.0.0.2:2380')))).toBe(
      'etcdserver: Peer URLs already exists',
    );
    expect(fake.proposed).toEqual([]);
  });

  test('a member counts as connected after five seconds', async () => {
    fake.active.set(3n, fake.clock.monotonicMs() - 4_999);
    expect(await errorMessage(membership.add(adding()))).toBe(UNHEALTHY);
    await fake.clock.advance(1);
    expect(await errorMessage(membership.add(adding()))).toBe('');
  });

  test.each([
    { voters: 1, down: 0, error: '' },
    { voters: 2, down: 1, error: UNHEALTHY },
    { voters: 3, down: 1, error: UNHEALTHY },
    { voters: 4, down: 1, error: '' },
    { voters: 5, down: 1, error: '' },
    { voters: 5, down: 2, error: UNHEALTHY },
  ])(
    'needs a connected quorum of the larger cluster: $down of $voters down',
    async ({ voters, down, error }) => {
      for (const isLearner of [false, true]) {
        await cluster(...Array.from({ length: voters }, (_, at) => started(BigInt(at + 1))));
        for (let at = 0; at < down; at++) fake.active.delete(BigInt(voters - at));
        expect(await errorMessage(membership.add(adding(undefined, isLearner)))).toBe(error);
      }
    },
  );

  test('a voter is rejected if too few members have started', async () => {
    await cluster(started(1n), started(2n), unstarted(3n), unstarted(4n));
    expect(await errorMessage(membership.add(adding()))).toBe(NOT_ENOUGH);
    // A learner risks nothing.
    expect(await errorMessage(membership.add(adding(undefined, true)))).toBe('');
  });

  test('1 → 2 is allowed, 2 → 3 only once the second has started', async () => {
    await cluster(started(1n));
    expect(await errorMessage(membership.add(adding()))).toBe('');
    expect(await errorMessage(membership.add(adding('http://10.0.0.8:2380')))).toBe(NOT_ENOUGH);
  });

  test('strict-reconfig-check can be disabled', async () => {
    await cluster(started(1n), unstarted(2n), unstarted(3n));
    fake.active.clear();
    fake.strictReconfigCheck = false;
    expect(await errorMessage(membership.add(adding()))).toBe('');
  });
});

describe('removing', () => {
  test('a dead member can be removed if the others are a quorum', async () => {
    await cluster(started(1n), started(2n), started(3n));
    fake.active.delete(3n);
    expect(await errorMessage(membership.remove(removing(3n)))).toBe('');
    expect(fake.table.map(({ id }) => id)).toEqual([1n, 2n]);
  });

  test('a live member cannot be removed while another is down', async () => {
    await cluster(started(1n), started(2n), started(3n));
    fake.active.delete(3n);
    expect(await errorMessage(membership.remove(removing(2n)))).toBe(UNHEALTHY);
    expect(await errorMessage(membership.remove(removing(1n)))).toBe(UNHEALTHY);
  });

  test('is rejected if too few of the remaining members have started', async () => {
    await cluster(started(1n), started(2n), unstarted(3n));
    expect(await errorMessage(membership.remove(removing(2n)))).toBe(NOT_ENOUGH);
    expect(await errorMessage(membership.remove(removing(3n)))).toBe('');
  });

  test('the last member cannot be removed', async () => {
    await cluster(started(1n));
    expect(await errorMessage(membership.remove(removing(1n)))).toBe(NOT_ENOUGH);
    fake.strictReconfigCheck = false;
    expect(await errorMessage(membership.remove(removing(1n)))).toContain('last voting member');
  });

  test('a learner can always be removed; an unknown member is not found', async () => {
    await cluster(started(1n), unstarted(2n), learner(4n));
    expect(await errorMessage(membership.remove(removing(4n)))).toBe('');
    await cluster(started(1n), started(2n));
    expect(await errorMessage(membership.remove(removing(7n)))).toBe('etcdserver: member not found');
  });
});

describe('promoting', () => {
  test("a learner is ready at nine tenths of the leader's log, not before", async () => {
    await cluster(started(1n), learner(4n));
    fake.match.set(1n, 1_000);
    fake.match.set(4n, 899);
    expect(await errorMessage(membership.promote(promoting(4n)))).toBe(
      'etcdserver: can only promote a learner member which is in sync with leader',
    );
    fake.match.set(4n, 900);
    expect(await errorMessage(membership.promote(promoting(4n)))).toBe('');
    expect(fake.proposed).toMatchObject([{ kind: Kind.PROMOTE, member: { id: 4n } }]);
  });

  test('a voter and an unknown member are rejected', async () => {
    await cluster(started(1n), started(2n));
    expect(await errorMessage(membership.promote(promoting(2n)))).toBe(
      'etcdserver: can only promote a learner member',
    );
    expect(await errorMessage(membership.promote(promoting(7n)))).toBe('etcdserver: member not found');
  });

  test('counts started members, the learner among them', async () => {
    await cluster(started(1n), unstarted(2n), unstarted(3n), learner(4n));
    expect(await errorMessage(membership.promote(promoting(4n)))).toBe(NOT_ENOUGH);
    await cluster(started(1n), unstarted(2n), learner(4n));
    expect(await errorMessage(membership.promote(promoting(4n)))).toBe('');
  });
});

describe('forwarding to the leader', () => {
  beforeEach(() => cluster(started(1n), started(2n), started(3n)));

  test('a follower validates only the URLs, chooses the ID and forwards the change', async () => {
    fake.leader = 2n;
    fake.active.clear();
    fake.leaderResponse = {
      handshake: 0,
      error: undefined,
      kind: { $case: 'membersChanged', value: { member: undefined, members: [started(2n)] } },
    };
    const { members, member } = await membership.add(adding());
    expect(members).toMatchObject([{ ID: 2n, name: 'm2' }]);
    expect(fake.forwarded).toMatchObject([
      { $case: 'changeMembers', value: { kind: Kind.ADD, member: { id: member?.ID } } },
    ]);
    expect(fake.proposed).toEqual([]);
  });

  test('a follower that has become the leader handles the change itself', async () => {
    fake.leader = 0n;
    const forwarded = membership.add(adding());
    fake.leader = SELF;
    expect((await forwarded).members).toHaveLength(4);
  });

  test('a former leader rejects a forwarded change', async () => {
    fake.leader = 3n;
    const change = { id: undefined, requester: undefined, kind: Kind.REMOVE, member: started(2n) };
    expect(await errorMessage(membership.change(change))).toBe('etcdserver: leader changed');
  });

  test('changes are serialized, and each is validated after the previous one', async () => {
    let open = (): void => undefined;
    fake.gate = new Promise((resolve) => {
      open = resolve;
    });
    const both = [
      membership.add(adding(undefined, true)),
      membership.add(adding('http://10.0.0.8:2380', true)),
    ];
    open();
    const [first, second] = await Promise.allSettled(both);
    expect(first?.status).toBe('fulfilled');
    expect(second).toMatchObject({ reason: { message: 'etcdserver: too many learner members in cluster' } });
    expect(fake.proposed).toHaveLength(1);
  });

  test('the number of pending changes is limited', async () => {
    fake.gate = new Promise(() => undefined);
    const change = { id: undefined, requester: undefined, kind: Kind.REMOVE, member: started(3n) };
    for (let at = 0; at < 16; at++) void membership.change(change);
    expect(await errorMessage(membership.change(change))).toBe('etcdserver: too many requests');
  });

  test('the result has the changed member and the new member list', async () => {
    const removed = await membership.change({
      id: undefined,
      requester: undefined,
      kind: Kind.REMOVE,
      member: started(3n),
    });
    expect(removed.member).toEqual(started(3n));
    expect(removed.members.map(({ id }) => id)).toEqual([1n, 2n]);
  });
});

describe("when the leader's response is lost", () => {
  const LOST = 'the connection was closed';
  const moved = { ...started(2n), peerUrls: ['http://10.0.0.7:2380'] };

  function loseResponse(effect: (change: MemberChange) => unknown = () => {}): void {
    fake.duringCall = (change) => {
      effect(change);
      throw new ConfetdError('unavailable', LOST);
    };
  }

  beforeEach(async () => {
    await cluster(started(1n), started(2n), started(3n), learner(4n));
    fake.leader = 2n;
  });

  test.each([
    [
      'an addition',
      () => membership.add(adding()),
      ({ member }: MemberChange) => member && fake.table.push(member),
    ],
    ['a removal', () => membership.remove(removing(2n)), () => fake.removed.add(2n)],
    [
      'an update',
      () => membership.update({ ID: 2n, peerURLs: moved.peerUrls }),
      () => fake.table.splice(1, 1, moved),
    ],
    ['a promotion', () => membership.promote(promoting(4n)), () => fake.table.splice(3, 1, started(4n))],
  ])('%s succeeds if, and only if, it took effect', async (_name, request, effect) => {
    loseResponse();
    expect(await errorMessage(request())).toBe(LOST);
    // This member applies the change only after the call has failed.
    loseResponse((change) => {
      fake.duringRead = () => effect(change);
    });
    expect(await errorMessage(request())).toBe('');
    expect(fake.forwarded).toHaveLength(2);
  });

  test("an earlier removal doesn't count as success", async () => {
    fake.removed.add(7n);
    loseResponse();
    expect(await errorMessage(membership.remove(removing(7n)))).toBe(LOST);
  });

  test('the change goes to the next leader, until the request times out', async () => {
    const startMs = fake.clock.monotonicMs();
    vi.spyOn(fake.clock, 'monotonicMs').mockImplementation(() => startMs + 3_000 * fake.forwarded.length);
    loseResponse(() => fake.leader++);
    expect(await errorMessage(membership.remove(removing(3n)))).toBe(LOST);
    expect(fake.forwarded).toHaveLength(3);
  });
});

test('a leader has its successor remove it', async () => {
  await cluster(started(1n), started(2n), started(3n));
  const value = { member: started(1n), members: [started(2n), started(3n)] };
  fake.leaderResponse = { handshake: 0, error: undefined, kind: { $case: 'membersChanged', value } };
  expect((await membership.remove(removing(1n))).members).toHaveLength(2);
  expect(fake.proposed).toEqual([]);
  expect(fake.forwarded).toMatchObject([{ value: { kind: Kind.REMOVE, member: { id: 1n } } }]);
});

test('a member with ID 0 is rejected', async () => {
  await cluster(started(1n));
  const change = { id: undefined, requester: undefined, kind: Kind.ADD, member: learner(0n) };
  expect(await errorMessage(membership.change(change))).toBe('etcdserver: member not found');
});
