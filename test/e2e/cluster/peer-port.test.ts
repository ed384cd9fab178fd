import { readFileSync } from 'node:fs';
import https from 'node:https';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { silentLog } from '../../../src/lib/io/log.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { enumName } from '../../../src/proto/enum-name.ts';
import { ClusterService } from '../../../src/proto/generated/etcd_rpc.ts';
import { MemberChange, MemberChange_Kind } from '../../../src/proto/generated/member.ts';
import {
  HandshakeResult,
  Hello,
  MessageBatch,
  PeerRequest,
  PeerService,
  SnapshotChunk,
} from '../../../src/proto/generated/peer.ts';
import { memberId } from '../../../src/store/cluster/identity.ts';
import { parseMembers } from '../../../src/store/cluster/initial-cluster.ts';
import { dial } from '../../../src/store/transport/calls/dial.ts';
import { DEFAULT_PEER_LIMITS } from '../../../src/store/transport/limits.ts';
import { killChildren, run } from '../../support/child.ts';
import { CLUSTER_KIND, CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { claimPort, Daemon, eventually, runConfetctl, scratch, spawnConfetd } from '../../support/daemon.ts';
import { foreignCall } from '../../support/foreign-call.ts';

const LEARNER_URL = 'http://127.0.0.1:1';
const WARNING = 'the peer port does not require a certificate';

/** Calls each method of the peer port with this hello, and returns the first responses. */
async function callPeerPort({ peerUrl }: ClusterMember, fields: Partial<Hello>) {
  const hello = Hello.fromPartial({ instance: 1n, protocol: 1, logVersion: 100, ...fields });
  const deps = { clock: new NodeClock(), log: silentLog, tls: undefined, limits: DEFAULT_PEER_LIMITS };
  const session = await dial(peerUrl, deps, 10_000);
  const call = (kind: PeerRequest['kind']) => {
    const outgoing = session.call(PeerService.call);
    outgoing.request(PeerRequest.fromPartial({ hello, kind }));
    outgoing.end();
    return outgoing.next();
  };
  try {
    const member = { id: 77n, peerUrls: [LEARNER_URL], isLearner: true };
    const change = MemberChange.fromPartial({ kind: MemberChange_Kind.ADD, member });
    const messages = session.call(PeerService.messages);
    messages.request(MessageBatch.fromPartial({ hello }));
    const welcome = await messages.next();
    const snapshot = session.call(PeerService.installSnapshot);
    snapshot.request(SnapshotChunk.fromPartial({ hello }));
    const receipt = await snapshot.next();
    const changed = await call({ $case: 'changeMembers', value: change });
    return {
      described: await call({ $case: 'describe', value: { about: hello.memberId } }),
      rejections: new Set(
        [welcome, receipt, changed].map(({ handshake }) => enumName(HandshakeResult, handshake)),
      ),
    };
  } finally {
    session.destroy();
  }
}

const getClusterId = async (member: ClusterMember) => (await member.status()).header?.clusterId ?? 0n;
const listMembers = async (member: ClusterMember) =>
  (await member.call(ClusterService.memberList, { linearizable: true })).members;

/** Returns the entries in a member's log that contain this message. */
function logged({ process }: ClusterMember, message: string): Record<string, unknown>[] {
  const lines = process?.output.split('\n').filter((line) => line.includes(message)) ?? [];
  return lines.map((line) => JSON.parse(line) as Record<string, unknown>);
}

async function enableAuth({ endpoint }: ClusterMember): Promise<void> {
  for (const args of [
    ['user', 'add', 'root:pw'],
    ['user', 'grant-role', 'root', 'root'],
    ['auth', 'enable'],
  ]) {
    expect(await runConfetctl(['--endpoints', endpoint, ...args])).toMatchObject({ code: 0 });
  }
}

// etcd's members speak another protocol.
describe.skipIf(CLUSTER_KIND === 'etcd')(
  'a single-member cluster',
  { timeout: CLUSTER_TEST_TIMEOUT_MS },
  () => {
    let cluster: Cluster;
    let single: ClusterMember;
    beforeAll(async () => {
      cluster = await Cluster.start({ size: 1, args: () => ['--bcrypt-cost', '4'] });
      single = cluster.member('m1');
    });
    afterAll(() => cluster?.close());

    test('rejects all requests on its peer port', async () => {
      const { described, rejections } = await callPeerPort(single, {
        clusterId: await getClusterId(single),
        memberId: 7n,
      });
      expect(described).toMatchObject({ handshake: HandshakeResult.ALONE, kind: undefined });
      expect(rejections).toEqual(new Set(['ALONE']));
      for (const path of ['/members', '/version', '/'])
        expect((await fetch(single.peerUrl + path)).status, path).toBe(403);
      expect(await listMembers(single)).toHaveLength(1);
    });

    test('can be discovered by a proxy', async () => {
      const proxy = await Daemon.start({
        args: ['--proxy', 'on', '--initial-cluster', cluster.initialCluster, '--no-render'],
      });
      expect((await proxy.confetctl('put', 'k', 'v')).stdout).toBe('OK\n');
      await proxy.stop();
    });

    test('warns about authentication without peer certificates only once it has a peer, and logs who added the peer', async () => {
      await enableAuth(single);
      expect(logged(single, WARNING)).toEqual([]);
      const second = await cluster.createMember('m2');
      const add = ['member', 'add', 'm2', '--peer-urls', second.peerUrl];
      expect(await runConfetctl(['--endpoints', single.endpoint, '--user', 'root:pw', ...add])).toMatchObject(
        {
          code: 0,
        },
      );
      second.start('existing');
      for (const member of [single, second]) {
        await member.process?.printed(WARNING, 30_000);
        expect(logged(member, 'a member was added')).toContainEqual(
          expect.objectContaining({ peerUrls: second.peerUrl, user: 'root', through: 'm1' }),
        );
      }
      await second.stop();
      await second.start('existing').printed(WARNING, 30_000);
    });
  },
);

describe.skipIf(CLUSTER_KIND === 'etcd')('a cluster', { timeout: CLUSTER_TEST_TIMEOUT_MS }, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await Cluster.start({ token: 'known', args: () => ['--strict-reconfig-check=false'] });
  });
  afterAll(() => cluster?.close());

  test('rejects unknown IDs, ID 0, and an impostor with the ID of a member', async () => {
    const leader = await cluster.leader();
    const clusterId = await getClusterId(leader);
    for (const id of [7n, 0n]) {
      const { rejections } = await callPeerPort(leader, { clusterId, memberId: id });
      expect(rejections).toEqual(new Set(['UNKNOWN_MEMBER']));
    }
    for (const [name, urls] of parseMembers(cluster.initialCluster)) {
      if (name === leader.name) continue;
      await leader.process?.printed(new RegExp(`"peer":"${name}".*"connected to a member`));
      const { rejections } = await callPeerPort(leader, { clusterId, memberId: memberId(urls, 'known') });
      expect(rejections).toEqual(new Set(['OTHER_INSTANCE']));
    }
    expect(await listMembers(leader)).toHaveLength(3);
  });

  test('discloses the ID of an unstarted member only to a caller with its peer URL', async () => {
    const leader = await cluster.leader();
    await eventually(async () =>
      expect((await listMembers(leader)).map(({ name }) => name)).not.toContain(''),
    );
    // The members must have been connected for five seconds.
    const { member } = await eventually(
      () => leader.call(ClusterService.memberAdd, { peerURLs: [LEARNER_URL], isLearner: true }),
      { timeoutMs: 20_000 },
    );
    const idsFor = async (peerUrls: string[]) => {
      const { kind } = (await callPeerPort(leader, { peerUrls })).described;
      return kind?.$case === 'description' ? kind.value.members.map(({ id }) => id) : [];
    };
    expect(await idsFor([leader.peerUrl])).not.toContain(member?.ID);
    expect(await idsFor([LEARNER_URL])).toContain(member?.ID);
    expect(await (await fetch(`${leader.peerUrl}/members`)).text()).not.toContain(String(member?.ID));
    await leader.call(ClusterService.memberRemove, { ID: member?.ID ?? 0n });
    const removal = expect.objectContaining({ member: member?.ID.toString(16), peerUrls: LEARNER_URL });
    for (const peerMember of cluster.members)
      await eventually(() => expect(logged(peerMember, 'a member was removed')).toEqual([removal]));
  });

  test('lets a member rejoin after all the peers that it knew were replaced', async () => {
    const [behind, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
    await behind.stop();
    for (const name of ['m4', 'm5']) {
      await cluster.waitForStableLeader(cluster.others(behind));
      (await cluster.add(name, second)).start('existing');
    }
    for (const known of [second, third]) {
      const leader = await cluster.waitForStableLeader(cluster.others(behind));
      await cluster.remove(known, leader);
      await known.process?.exited;
      await known.close();
    }
    behind.start('new');
    await cluster.waitForStableLeader();
    expect((await listMembers(behind)).map(({ name }) => name).sort()).toEqual(['m1', 'm4', 'm5']);
  });
});

describe('with the certificates of `certs init`', { timeout: CLUSTER_TEST_TIMEOUT_MS }, () => {
  afterEach(killChildren);

  test('the peer port rejects the client certificates of the administrator, a user and a host', async () => {
    const directory = join(scratch(), 'certs');
    await runConfetctl(['certs', 'init', 'a=127.0.0.1', '--dir', directory]);
    await runConfetctl(['certs', 'user', 'alice', '--dir', directory]);
    const [client, peer] = [
      `https://127.0.0.1:${await claimPort()}`,
      `https://127.0.0.1:${await claimPort()}`,
    ];
    const daemon = spawnConfetd([
      ...['--config-file', join(directory, 'a/confetd.yml'), '--data-dir', scratch(), '--no-render'],
      ...['--listen-client-urls', client, '--listen-peer-urls', peer],
    ]);
    await daemon.printed('serving clients', 30_000);
    const read = (path: string) => readFileSync(join(directory, path));
    const statusWith = (name: string) =>
      new Promise((resolve) => {
        const tls = { ca: read('a/ca.crt'), cert: read(`${name}.crt`), key: read(`${name}.key`) };
        https
          .get(`${peer}/version`, { ...tls, agent: false }, (response) =>
            resolve(response.resume().statusCode),
          )
          .on('error', () => resolve('no connection'));
      });
    for (const name of ['admin/client', 'alice/client', 'a/client', 'a/server'])
      expect(await statusWith(name), name).toBe('no connection');
    expect(await statusWith('a/peer')).toBe(403);

    // Only a caller that TLS admits can make the status report a second cluster.
    const tlsFlags = (name: string) => [
      ...['--cacert', join(directory, 'a/ca.crt')],
      ...['--cert', join(directory, `${name}.crt`), '--key', join(directory, `${name}.key`)],
    ];
    const statusAfterCall = async (name: string) => {
      await run('curl', [
        '-qs',
        '--noproxy',
        '*',
        ...tlsFlags(name),
        ...foreignCall(peer, 'caller:2380', scratch()),
      ]);
      return (await runConfetctl(['--endpoints', client, ...tlsFlags('admin/client'), 'status'])).stdout;
    };
    expect(await statusAfterCall('alice/client')).not.toContain('caller:2380');
    expect(await statusAfterCall('a/peer')).toContain('caller:2380');
  });
});
