import { describe, expect, test } from 'vitest';
import { ConfetdError } from '../../../../../src/lib/errors.ts';
import { type Log, silentLog } from '../../../../../src/lib/io/log.ts';
import {
  type Description,
  HandshakeResult,
  type PeerRequest,
  type PeerResponse,
} from '../../../../../src/proto/generated/peer.ts';
import { formatId, hashClusterToken } from '../../../../../src/store/cluster/identity.ts';
import { parseInitialCluster } from '../../../../../src/store/cluster/initial-cluster.ts';
import type { Member } from '../../../../../src/store/cluster/members.ts';
import type { MemberOptions } from '../../../../../src/store/member/options.ts';
import { bootstrap } from '../../../../../src/store/member/peers/bootstrap.ts';
import { VirtualClock } from '../../../../sim/clock.ts';
import { MEMBER_REMOVED } from '../../../../support/messages.ts';

const A = 'http://10.0.0.1:2380';
const B = 'http://10.0.0.2:2380';
const C = 'http://10.0.0.3:2380';
const D = 'http://10.0.0.4:2380';
const THREE = `a=${A},b=${B},c=${C}`;
const INSTANCE = 77n;
/** Stands for the rejection by a single-member cluster. */
const SINGLE_MEMBER: Partial<Description> = {};

function memberOptions(
  name: string,
  initialCluster: string,
  clusterState: 'new' | 'existing' = 'new',
  url = A,
): MemberOptions {
  const clusterToken = 'tok';
  const peerUrls = [url];
  const cluster = parseInitialCluster({
    initialCluster,
    token: clusterToken,
    name,
    advertisePeerUrls: peerUrls,
  });
  return {
    directory: '/data',
    cluster,
    peerUrlsGiven: true,
    peerListener: 'open',
    clusterState,
    clusterToken,
    peerUrls,
    forceNewCluster: false,
    strictReconfigCheck: true,
    clientUrls: [],
    heartbeatMs: 100,
    hashCheckMs: 0,
    electionMs: 1_000,
    maxRequestBytes: 1,
    quotaBytes: 1,
    autoCompaction: { mode: 'off' },
    catchUpEntries: 1,
  };
}

const member = (id: bigint, name: string, url: string): Member => ({
  id,
  name,
  peerUrls: [url],
  clientUrls: [],
  isLearner: false,
});

/** Peers on a fake network: the response of each URL, by the member that the request is about. */
class FakePeers {
  readonly clock = new VirtualClock();
  readonly requests: { url: string; request: PeerRequest; atMs: number }[] = [];
  readonly logged: string[] = [];
  readonly #responses = new Map<string, (about: bigint) => Partial<Description> | PeerResponse>();

  at(
    url: string,
    respond: Partial<Description> | PeerResponse | ((about: bigint) => Partial<Description>),
  ): this {
    this.#responses.set(url, typeof respond === 'function' ? respond : () => respond);
    return this;
  }

  get log(): Log {
    const record = (fields: object, message: string) => {
      this.logged.push(`${message} ${JSON.stringify(fields)}`);
    };
    return { ...silentLog, info: record, warn: record };
  }

  bootstrap(options: MemberOptions, instance = INSTANCE) {
    const network = {
      call: async (url: string, request: PeerRequest, timeoutMs: number): Promise<PeerResponse> => {
        this.requests.push({ url, request, atMs: this.clock.monotonicMs() });
        const respond = this.#responses.get(url);
        if (respond === undefined) {
          await new Promise<void>((resolve) => {
            this.clock.schedule(timeoutMs, resolve);
          });
          throw new ConfetdError('unavailable', `no response from ${url}`);
        }
        const about = request.kind?.$case === 'describe' ? request.kind.value.about : -1n;
        const response = respond(about);
        if (response === SINGLE_MEMBER)
          throw new ConfetdError('failed_precondition', 'this member has no peers');
        if ('handshake' in response) return response;
        const value = {
          clusterId: 0n,
          memberId: 1n,
          members: [],
          otherInstance: false,
          removed: false,
          tokenDigest: hashClusterToken('tok'),
          applied: 0,
          ...response,
        };
        return {
          handshake: HandshakeResult.ADMITTED,
          error: undefined,
          kind: { $case: 'description', value },
        };
      },
    };
    return bootstrap(options, { network, clock: this.clock, log: this.log }, instance);
  }

  /** Returns the error with which bootstrapping fails. */
  async failure(options: MemberOptions): Promise<{ code: string; message: string }> {
    try {
      await this.clock.until(this.bootstrap(options));
    } catch (error) {
      if (error instanceof ConfetdError) return { code: error.code, message: error.message };
      throw error;
    }
    throw new Error('bootstrapping succeeded');
  }
}

describe('an initial member of a new cluster', () => {
  test('contacts no peer if it is the only member', async () => {
    const peers = new FakePeers();
    const result = await peers.clock.until(peers.bootstrap(memberOptions('a', `a=${A}`)));
    expect(result).toMatchObject({ joinedExistingCluster: false, peers: [] });
    expect(result.entries).toHaveLength(1);
    expect(peers.requests).toEqual([]);
  });

  test('starts after one short timeout if no peer responds', async () => {
    const peers = new FakePeers();
    const options = memberOptions('a', THREE);
    const result = await peers.clock.until(peers.bootstrap(options));
    expect(result).toMatchObject({
      joinedExistingCluster: false,
      memberId: options.cluster.self.id,
      clusterId: options.cluster.clusterId,
    });
    expect(result.entries.map(({ index }) => index)).toEqual([1, 2, 3]);
    expect(new Set(result.peers.map(({ peerUrls }) => peerUrls[0]))).toEqual(new Set([B, C]));
    expect(peers.clock.monotonicMs()).toBeLessThanOrEqual(2_000);
    const [first] = peers.requests;
    expect(first?.request).toMatchObject({
      to: 0n,
      hello: { instance: INSTANCE, memberId: options.cluster.self.id, clusterId: options.cluster.clusterId },
      kind: { $case: 'describe', value: { about: options.cluster.self.id } },
    });
  });

  test('ignores peers that are starting or failing', async () => {
    const starting: PeerResponse = { handshake: HandshakeResult.STARTING, error: undefined, kind: undefined };
    const broken: PeerResponse = {
      handshake: HandshakeResult.ADMITTED,
      error: { code: 'internal', message: 'broken' },
      kind: undefined,
    };
    const peers = new FakePeers().at(B, starting).at(C, broken);
    const result = await peers.clock.until(peers.bootstrap(memberOptions('a', THREE)));
    expect(result.entries).toHaveLength(3);
  });

  test('starts if its peers are in the same cluster and do not know it yet', async () => {
    const options = memberOptions('a', THREE);
    const { clusterId } = options.cluster;
    const peers = new FakePeers().at(B, { clusterId }).at(C, { clusterId });
    expect((await peers.clock.until(peers.bootstrap(options))).entries).toHaveLength(3);
  });

  test('amnesia: is rejected if its ID is known with another data directory', async () => {
    const options = memberOptions('a', THREE);
    const { clusterId, self } = options.cluster;
    const peers = new FakePeers().at(C, { clusterId, otherInstance: true });
    const { code, message } = await peers.failure(options);
    expect(code).toBe('data_dir');
    expect(message).toContain(`member ${formatId(self.id)} has already been bootstrapped: c knows it`);
    expect(message).toContain(`confetctl member remove ${formatId(self.id)}`);
  });

  test('is rejected if a peer is a single-member cluster', async () => {
    const { message } = await new FakePeers().at(B, SINGLE_MEMBER).failure(memberOptions('a', THREE));
    expect(message).toContain(`b at ${B} is the only member of a cluster of its own`);
  });

  test('joins the cluster of a peer instead, but only if it was added there with --auto-promote', async () => {
    const learner = { ...member(9n, '', A), isLearner: true };
    const listing = (added: Member) =>
      new FakePeers().at(B, { clusterId: 0xc1n, members: [member(2n, 'b', B), added] });
    const options = memberOptions('a', THREE);
    const peers = listing({ ...learner, autoPromote: true });
    expect(await peers.clock.until(peers.bootstrap(options))).toMatchObject({
      memberId: 9n,
      clusterId: 0xc1n,
      entries: [],
    });
    expect((await listing(learner).failure(options)).code).toBe('data_dir');
  });

  test('is rejected if its ID was removed', async () => {
    const options = memberOptions('a', THREE);
    const { clusterId } = options.cluster;
    const { message } = await new FakePeers().at(B, { clusterId, removed: true }).failure(options);
    expect(message).toContain(`${MEMBER_REMOVED}, according to b`);
  });

  test("is rejected if its --initial-cluster or token differs from a peer's", async () => {
    const options = memberOptions('a', THREE);
    const { message } = await new FakePeers().at(B, { clusterId: 0xabcn }).failure(options);
    expect(message).toContain(`the flags describe cluster ${formatId(options.cluster.clusterId)}`);
    expect(message).toContain(`b at ${B} belongs to cluster abc`);
    expect(message).toContain('--initial-cluster-token');
  });
});

describe('a member that joins', () => {
  const members = [member(1n, 'a', A), member(2n, 'b', B), member(3n, 'c', C), member(9n, '', D)];
  const joiner = (initialCluster = `${THREE},d=${D}`) => memberOptions('d', initialCluster, 'existing', D);

  test('has the ID that the cluster gave it, no entries, and the others as peers', async () => {
    const peers = new FakePeers().at(B, { clusterId: 0xc1n, members });
    const result = await peers.clock.until(peers.bootstrap(joiner()));
    expect(result).toMatchObject({
      memberId: 9n,
      clusterId: 0xc1n,
      joinedExistingCluster: true,
      entries: [],
    });
    expect(result.peers.map(({ id }) => id)).toEqual([1n, 2n, 3n]);
    expect(peers.requests[0]?.request.hello).toMatchObject({
      clusterId: 0n,
      memberId: 0n,
      instance: INSTANCE,
    });
    expect(peers.logged).toEqual([]);
  });

  test('is found by all of its URLs, in any order', async () => {
    const E = 'http://10.0.0.5:2380';
    const rows = [member(1n, 'a', A), { ...member(9n, '', E), peerUrls: [E, D] }];
    const cluster = parseInitialCluster({
      initialCluster: `a=${A},d=${D},d=${E}`,
      token: 'tok',
      name: 'd',
      advertisePeerUrls: [D, E],
    });
    const options = { ...joiner(), cluster, peerUrls: [D, E] };
    const peers = new FakePeers().at(A, { clusterId: 0xc1n, members: rows });
    expect((await peers.clock.until(peers.bootstrap(options))).memberId).toBe(9n);
  });

  test('waits for a peer to respond, and logs which ones it tries', async () => {
    const peers = new FakePeers();
    peers.clock.schedule(10_000, () => peers.at(C, { clusterId: 0xc1n, members }));
    expect((await peers.clock.until(peers.bootstrap(joiner()))).memberId).toBe(9n);
    expect(peers.logged[0]).toContain('waiting for a member of the cluster');
    expect(peers.logged[0]).toContain(`b=${B}`);
  });

  test('times out', async () => {
    const peers = new FakePeers();
    const { message } = await peers.failure(joiner());
    expect(message).toContain('could not retrieve cluster information from');
    expect(message).toContain(`c=${C}`);
    expect(peers.clock.monotonicMs()).toBeGreaterThan(50_000);
    expect(peers.clock.monotonicMs()).toBeLessThan(70_000);
    // The retries back off.
    expect(peers.requests.length).toBeLessThan(120);
  });

  test('ignores a peer that has no member list yet', async () => {
    const peers = new FakePeers().at(A, { clusterId: 0xc1n }).at(B, { clusterId: 0xc1n, members });
    expect((await peers.clock.until(peers.bootstrap(joiner()))).memberId).toBe(9n);
  });

  test('uses the newest response, because a slow peer may still list a removed member with its URLs', async () => {
    const before = [...members.slice(0, 3), member(8n, 'd', D)];
    const peers = new FakePeers()
      .at(A, { clusterId: 0xc1n, members: before, applied: 40 })
      .at(B, { clusterId: 0xc1n, members, applied: 50 })
      .at(C, { clusterId: 0xc1n, members: before, applied: 45 });
    expect((await peers.clock.until(peers.bootstrap(joiner()))).memberId).toBe(9n);
    // Removed there, and not added again yet.
    peers.at(B, { clusterId: 0xc1n, members: members.slice(0, 3), applied: 50 });
    expect((await peers.failure(joiner())).message).toContain('b lists a=');
  });

  test('gives slow peers time to apply its addition', async () => {
    const peers = new FakePeers().at(B, { clusterId: 0xc1n, members: members.slice(0, 3) });
    peers.clock.schedule(3_000, () => peers.at(B, { clusterId: 0xc1n, members }));
    expect((await peers.clock.until(peers.bootstrap(joiner()))).memberId).toBe(9n);
    expect(peers.logged[0]).toContain('waiting until the cluster knows of this member');
  });

  test('fails with instructions if it was not added', async () => {
    const peers = new FakePeers().at(B, { clusterId: 0xc1n, members: members.slice(0, 3) });
    const { code, message } = await peers.failure(joiner());
    // A supervisor tries again, until it is added.
    expect(code).toBe('unavailable');
    expect(message).toContain('member count is unequal: --initial-cluster names 4, the cluster has 3');
    expect(message).toContain(`confetctl member add d --peer-urls=${D}`);
    expect(peers.clock.monotonicMs()).toBeLessThan(10_000);
  });

  test('fails with instructions if it was not added to a single-member cluster', async () => {
    const { message } = await new FakePeers().at(A, SINGLE_MEMBER).failure(joiner(`a=${A},d=${D}`));
    expect(message).toContain('a is the only member of its cluster; add this member first');
  });

  test('fails with the member list if it was added with another URL', async () => {
    const rows = [...members.slice(0, 3), member(9n, '', 'http://10.0.0.44:2380')];
    const { message } = await new FakePeers().at(A, { clusterId: 0xc1n, members: rows }).failure(joiner());
    expect(message).toContain('unmatched member while checking PeerURLs');
    expect(message).toContain('9=http://10.0.0.44:2380');
  });

  test("does not need the cluster's token", async () => {
    const clusterDigest = hashClusterToken('another');
    const peers = new FakePeers().at(B, { clusterId: 0xc1n, members, tokenDigest: clusterDigest });
    expect(await peers.clock.until(peers.bootstrap(joiner()))).toMatchObject({
      memberId: 9n,
      clusterTokenDigest: clusterDigest,
    });
  });

  test("is rejected if it uses another member's URL", async () => {
    const rows = [member(1n, 'a', A), member(9n, 'old', D)];
    const { message } = await new FakePeers().at(A, { clusterId: 0xc1n, members: rows }).failure(joiner());
    expect(message).toContain(`${D} belongs to member old (9) of the cluster, but this one is --name d`);
  });

  test('amnesia: is rejected if its data directory was lost', async () => {
    const peers = new FakePeers()
      .at(A, { clusterId: 0xc1n, members })
      .at(C, (about) => ({ clusterId: 0xc1n, members, otherInstance: about === 9n }));
    const { message } = await peers.failure(joiner());
    expect(message).toContain('member 9 has already been bootstrapped: c knows it');
  });

  test('is rejected if its flags name members of two clusters', async () => {
    const peers = new FakePeers().at(A, { clusterId: 0xc1n, members }).at(B, { clusterId: 0xc2n, members });
    const { message } = await peers.failure(joiner());
    expect(message).toContain('members of different clusters');
    expect(message).toMatch(/\ba (belongs )?to c1\b/);
    expect(message).toMatch(/\bb (belongs )?to c2\b/);
  });

  test('warns and continues if its --initial-cluster is out of date', async () => {
    const peers = new FakePeers().at(B, { clusterId: 0xc1n, members });
    const result = await peers.clock.until(peers.bootstrap(joiner(`b=${B},old=http://10.0.0.7:2380,d=${D}`)));
    expect(result.memberId).toBe(9n);
    expect(result.peers.map(({ id }) => id)).toEqual([1n, 2n, 3n]);
    expect(peers.logged[0]).toContain('--initial-cluster differs from the members');
  });

  test('fails if --initial-cluster names no other member', async () => {
    const { code, message } = await new FakePeers().failure(joiner(`d=${D}`));
    expect(code).toBe('usage');
    expect(message).toContain('--initial-cluster names no member except d');
  });
});
