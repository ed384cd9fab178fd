import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { eventually, runConfetctl, runConfetd, scratch } from '../../support/daemon.ts';
import { MEMBER_REMOVED } from '../../support/messages.ts';
import { peer } from '../../support/peers.ts';
import { KINDS } from './servers.ts';

/** The tests build on each other: the cluster has three members, and a fourth is added and removed. */
describe.skipIf(peer('etcdctl') === undefined).each(KINDS)(
  'etcdctl on three members of %s: membership changes',
  (kind) => {
    let cluster: Cluster;
    let clusterId = '';
    let fourth: ClusterMember;
    beforeAll(async () => {
      cluster = await Cluster.start({ kind, electionMs: 500 });
      const { header } = await (await cluster.leader()).status();
      clusterId = (header?.clusterId ?? 0n).toString(16);
      // No voter can be added before all have been connected for five seconds.
      await eventually(
        async () => {
          const added = await ctl('member', 'add', 'probe', '--peer-urls=http://127.0.0.1:9');
          if (added.code !== 0) throw new Error(`no member was added: ${JSON.stringify(added)}`);
        },
        { timeoutMs: 20_000 },
      );
      await ctl('member', 'remove', await findMemberId('http://127.0.0.1:9'));
    }, 60_000);
    afterAll(() => cluster?.close());

    /** Runs etcdctl against a follower, which has to forward changes to the leader. */
    async function ctl(...args: readonly string[]) {
      const [follower] = cluster.others(await cluster.leader()).filter(({ running }) => running);
      const { code, stdout, stderr } = await cluster.etcdctl(args, follower === undefined ? [] : [follower]);
      const errors = stderr.split('\n').filter((line) => line.startsWith('Error:'));
      return { code, stdout, error: errors.join('\n') };
    }

    async function rows(): Promise<string[][]> {
      const { stdout } = await ctl('member', 'list');
      return stdout
        .trim()
        .split('\n')
        .map((line) => line.split(', '));
    }

    async function findMemberId(peerUrl: string): Promise<string> {
      const row = (await rows()).find((cells) => cells[3] === peerUrl);
      if (row?.[0] === undefined) throw new Error(`no member has ${peerUrl}`);
      return row[0];
    }

    const rejectedWith = (message: string) => ({
      code: 1,
      stdout: '',
      error: `Error: etcdserver: ${message}`,
    });

    test('lists three started members with their URLs', async () => {
      const listed = (await rows()).map(([, ...cells]) => cells);
      const expected = cluster.members.map(({ name, peerUrl, endpoint }) => [
        'started',
        name,
        peerUrl,
        `http://${endpoint}`,
        'false',
      ]);
      expect(new Set(listed.map(String))).toEqual(new Set(expected.map(String)));
    });

    test('rejects duplicate peer URLs, the promotion of a voter, and unknown members', async () => {
      const [one] = cluster.members;
      const usedUrl = one?.peerUrl ?? '';
      const id = await findMemberId(usedUrl);
      const other = cluster.members[1]?.peerUrl ?? '';
      expect(await ctl('member', 'add', 'x', `--peer-urls=${usedUrl}`)).toEqual(
        rejectedWith('Peer URLs already exists'),
      );
      expect(await ctl('member', 'update', id, `--peer-urls=${other}`)).toEqual(
        rejectedWith('Peer URLs already exists'),
      );
      expect(await ctl('member', 'promote', id)).toEqual(rejectedWith('can only promote a learner member'));
      for (const args of [
        ['remove', 'abc'],
        ['promote', 'abc'],
        ['update', 'abc', '--peer-urls=http://x:1'],
      ])
        expect(await ctl('member', ...args)).toEqual(rejectedWith('member not found'));
    });

    test("adds at most one learner, and doesn't promote it before it has caught up", async () => {
      fourth = await cluster.createMember('m4');
      const { code, stdout } = await ctl('member', 'add', 'm4', `--peer-urls=${fourth.peerUrl}`, '--learner');
      expect(code).toBe(0);
      const id = await findMemberId(fourth.peerUrl);
      const [added, blank, name, initial, urls, state, end] = stdout.split('\n');
      expect([added, blank, name, urls, state, end]).toEqual([
        // etcdctl 3.4 omits "as learner".
        expect.stringMatching(`^Member +${id} added( as learner)? to cluster +${clusterId}$`),
        '',
        'ETCD_NAME="m4"',
        `ETCD_INITIAL_ADVERTISE_PEER_URLS="${fourth.peerUrl}"`,
        'ETCD_INITIAL_CLUSTER_STATE="existing"',
        '',
      ]);
      const members = /^ETCD_INITIAL_CLUSTER="(.*)"$/.exec(initial ?? '')?.[1]?.split(',');
      expect(new Set(members)).toEqual(new Set(cluster.initialCluster.split(',')));
      expect(await rows()).toContainEqual([id, 'unstarted', '', fourth.peerUrl, '', 'true']);
      expect(await ctl('member', 'add', 'm5', '--peer-urls=http://127.0.0.1:8', '--learner')).toEqual(
        rejectedWith('too many learner members in cluster'),
      );
      expect(await ctl('member', 'promote', id)).toEqual(
        rejectedWith('can only promote a learner member which is in sync with leader'),
      );
    });

    test('a learner serves only its status and serializable reads', async () => {
      fourth.start('existing');
      await fourth.ready();
      const { stdout } = await cluster.etcdctl(['endpoint', 'status', '-w', 'json'], [fourth]);
      expect(JSON.parse(stdout)).toMatchObject([{ Status: { isLearner: true } }]);
      await ctl('put', 'k', 'v');
      const local = await eventually(async () => {
        const { stdout } = await cluster.etcdctl(['get', 'k', '--consistency=s'], [fourth]);
        if (stdout === '') throw new Error('not yet');
        return stdout;
      });
      expect(local).toBe('k\nv\n');
      for (const args of [
        ['get', 'k'],
        ['put', 'k', 'w'],
        ['member', 'list'],
      ]) {
        const { code, stderr } = await cluster.etcdctl(args, [fourth]);
        expect(code).toBe(1);
        expect(stderr).toContain('etcdserver: rpc not supported for learner');
      }
    });

    test('a learner that has caught up is promoted', async () => {
      const id = await findMemberId(fourth.peerUrl);
      const promoted = await eventually(
        async () => {
          const run = await ctl('member', 'promote', id);
          if (run.code !== 0) throw new Error(run.error);
          return run;
        },
        { timeoutMs: 20_000 },
      );
      expect(promoted.stdout).toBe(
        `Member ${id.padStart(16)} promoted in cluster ${clusterId.padStart(16)}\n`,
      );
      // A member publishes its name and client URLs through the Raft log, so the others learn them with a delay.
      await eventually(async () => {
        const row = [id, 'started', 'm4', fourth.peerUrl, `http://${fourth.endpoint}`, 'false'];
        expect(await rows()).toContainEqual(row);
      });
      await eventually(async () => {
        const { stdout } = await cluster.etcdctl(['get', 'k'], [fourth]);
        if (stdout !== 'k\nv\n') throw new Error('not yet');
      });
    });

    test('endpoint status and health discover the whole cluster from one endpoint', async () => {
      const { stdout } = await ctl('endpoint', 'status', '--cluster', '-w', 'json');
      const status: { Status: { leader: number; header: { member_id: number } } }[] = JSON.parse(stdout);
      expect(status).toHaveLength(4);
      const leaders = status.filter(({ Status: { leader, header } }) => leader === header.member_id);
      expect(leaders).toHaveLength(1);
      const [follower] = cluster.others(await cluster.leader());
      const health = await cluster.etcdctl(['endpoint', 'health', '--cluster'], follower && [follower]);
      expect(health.code).toBe(0);
      expect(`${health.stdout}${health.stderr}`.match(/ is healthy: /g)).toHaveLength(4);
    });

    test('move-leader transfers leadership, and rejects an unknown member', async () => {
      const leader = await cluster.leader();
      const from = await findMemberId(leader.peerUrl);
      const [target = leader] = cluster.others(leader);
      const to = await findMemberId(target.peerUrl);
      const moved = await cluster.etcdctl(['move-leader', to]);
      expect(moved).toMatchObject({
        code: 0,
        stdout: `Leadership transferred from ${from} to ${to}\n`,
      });
      expect((await cluster.leader()).name).toBe(target.name);
      const { code, stderr } = await cluster.etcdctl(['move-leader', 'abc']);
      expect(code).toBe(1);
      expect(stderr).toContain('Error: etcdserver: bad leader transferee');
    });

    test('a removed member exits and is no longer listed', async () => {
      const id = await findMemberId(fourth.peerUrl);
      const process = fourth.process;
      cluster.forget(fourth);
      const removed = await eventually(
        async () => {
          const run = await ctl('member', 'remove', id);
          if (run.code !== 0) throw new Error(run.error);
          return run;
        },
        { timeoutMs: 20_000 },
      );
      expect(removed.stdout).toBe(
        `Member ${id.padStart(16)} removed from cluster ${clusterId.padStart(16)}\n`,
      );
      expect(await rows()).toHaveLength(3);
      await process?.exited;
      if (kind === 'confetd') expect(process?.output).toContain(MEMBER_REMOVED);
      expect(await ctl('member', 'remove', id)).toEqual(rejectedWith('member not found'));
      await fourth.close();
    });

    describe.runIf(kind === 'confetd')('confetd with flags that contradict the cluster', () => {
      /** Starts a confetd that must exit with an error, and returns its output. */
      async function startAndFail(name: string, initialCluster: string, ...args: readonly string[]) {
        const url = 'http://127.0.0.1:9';
        const run = await runConfetd(
          [
            ...['--name', name, '--data-dir', `${scratch()}/data`, '--no-render'],
            ...[
              '--listen-client-urls',
              'http://127.0.0.1:0',
              '--advertise-client-urls',
              'http://127.0.0.1:0',
            ],
            ...['--listen-peer-urls', 'http://127.0.0.1:0', '--initial-advertise-peer-urls', url],
            ...['--initial-cluster', initialCluster, '--initial-cluster-token', 'cluster-of-a-test'],
            ...args,
          ],
          { timeoutMs: 25_000 },
        );
        expect(run.code).toBeGreaterThan(0);
        return `${run.stdout}${run.stderr}`;
      }

      test('an --initial-cluster that does not name the member', async () => {
        expect(await startAndFail('m9', cluster.initialCluster)).toContain('add m9=http://127.0.0.1:9 to it');
      });

      test('a new member whose peers belong to another cluster', async () => {
        const text = await startAndFail('m9', `${cluster.initialCluster},m9=http://127.0.0.1:9`);
        expect(text).toMatch(new RegExp(`belongs to cluster ${clusterId}.*--initial-cluster-token`));
      });

      test('a member that joins without having been added', async () => {
        const text = await startAndFail(
          'm9',
          `${cluster.initialCluster},m9=http://127.0.0.1:9`,
          '--initial-cluster-state=existing',
        );
        expect(text).toContain('member count is unequal');
        expect(text).toContain('confetctl member add m9 --peer-urls=http://127.0.0.1:9');
      });

      test('confetctl lists the members like etcdctl', async () => {
        const [follower] = cluster.others(await cluster.leader());
        const list = await runConfetctl(['--endpoints', follower?.endpoint ?? '', 'member', 'list']);
        expect(list.stdout).toBe((await ctl('member', 'list')).stdout);
      });
    });
  },
);
