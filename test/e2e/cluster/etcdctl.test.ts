import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Child, type Result } from '../../support/child.ts';
import { CLUSTER_KIND, CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { eventually, runConfetctl } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';

describe.skipIf(peer('etcdctl') === undefined)(
  'etcdctl works against any member of a cluster',
  { timeout: CLUSTER_TEST_TIMEOUT_MS },
  () => {
    let cluster: Cluster;
    let leader: ClusterMember;
    let follower1: ClusterMember;
    let follower2: ClusterMember;
    const children: Child[] = [];
    beforeAll(async () => {
      cluster = await Cluster.start();
      await findLeader();
      // Members publish their names only once there is a leader.
      await eventually(async () => expect(await ctl(leader, 'member', 'list')).not.toContain('unstarted'), {
        timeoutMs: 20_000,
      });
    });
    afterAll(async () => {
      await Promise.all(children.map((child) => child.end('SIGKILL')));
      await cluster?.close();
    });

    async function findLeader(): Promise<void> {
      leader = await cluster.waitForStableLeader();
      [follower1, follower2] = cluster.others(leader) as [ClusterMember, ClusterMember];
    }

    /** Runs etcdctl and returns its standard output. Throws if it fails. */
    async function ctl(via: ClusterMember, ...args: readonly string[]): Promise<string> {
      return succeeded(await cluster.etcdctl(args, [via]), args);
    }

    function succeeded({ code, stdout, stderr }: Result, args: readonly string[]): string {
      if (code !== 0)
        throw new Error(`etcdctl ${args.join(' ')}: exit ${code}\n${stdout}${stderr}\n${cluster.output}`);
      return stdout;
    }

    function start(via: ClusterMember, ...args: readonly string[]): Child {
      const child = new Child(peer('etcdctl') ?? 'etcdctl', ['--endpoints', via.endpoint, ...args]);
      children.push(child);
      return child;
    }

    test('a put through one member is immediately readable through all', async () => {
      for (const via of cluster.members) {
        expect(await ctl(via, 'put', 'shared', via.name)).toBe('OK\n');
        for (const reader of cluster.members)
          expect(await ctl(reader, 'get', 'shared')).toBe(`shared\n${via.name}\n`);
      }
    });

    test('member list is identical on all members, and in confetctl', async () => {
      const lists = await Promise.all(cluster.members.map((via) => ctl(via, 'member', 'list')));
      expect(new Set(lists).size).toBe(1);
      const lines = lists[0]?.trimEnd().split('\n') ?? [];
      expect(lines.map((line) => line.split(', ').slice(1))).toEqual(
        expect.arrayContaining(
          cluster.members.map(({ name, peerUrl, endpoint }) => [
            'started',
            name,
            peerUrl,
            `http://${endpoint}`,
            'false',
          ]),
        ),
      );
      const { stdout } = await runConfetctl(['--endpoints', follower1.endpoint, 'member', 'list']);
      expect(stdout).toBe(lists[0]);
    });

    test('endpoint status --cluster: one leader, one term, the same revision', async () => {
      for (const run of [
        () => cluster.etcdctl(['endpoint', 'status', '--cluster', '-w', 'json'], [follower2]),
        () =>
          runConfetctl(['--endpoints', follower2.endpoint, 'endpoint', 'status', '--cluster', '-w', 'json']),
      ]) {
        const states = await eventually(async () => {
          const text = succeeded(await run(), ['endpoint', 'status', '--cluster']);
          // JSON.parse would round the 64-bit IDs.
          const all = JSON.parse(text.replaceAll(/"(leader|member_id|cluster_id)":(\d+)/g, '"$1":"$2"'));
          if (new Set(all.map(({ Status }: State) => Status.header.revision)).size !== 1)
            throw new Error('not yet');
          return all as State[];
        });
        expect(states.length).toBe(3);
        expect(new Set(states.map(({ Status }) => `${Status.leader} ${Status.raftTerm}`)).size).toBe(1);
        const leading = states.filter(({ Status }) => Status.leader === Status.header.member_id);
        expect(leading.map(({ Endpoint }) => Endpoint)).toEqual([`http://${leader.endpoint}`]);
      }
    });

    test('endpoint health --cluster, endpoint hashkv --cluster', async () => {
      for (const result of [
        await cluster.etcdctl(['endpoint', 'health', '--cluster'], [follower1]),
        await runConfetctl(['--endpoints', follower1.endpoint, 'endpoint', 'health', '--cluster']),
      ]) {
        expect(result.code).toBe(0);
        expect(
          `${result.stdout}${result.stderr}`.match(/ is healthy: successfully committed proposal/g)?.length,
        ).toBe(3);
      }
      const hashes = (await ctl(follower1, 'endpoint', 'hashkv', '--cluster')).trimEnd().split('\n');
      expect(hashes.length).toBe(3);
      expect(new Set(hashes.map((line) => line.split(', ')[1])).size).toBe(1);
    });

    test('a lease granted through one member can be renewed, inspected and revoked through the others', async () => {
      const id =
        /^lease ([0-9a-f]+) granted with TTL\(60s\)/.exec(
          await ctl(follower1, 'lease', 'grant', '60'),
        )?.[1] ?? '';
      await ctl(follower2, 'put', 'leased', 'x', '--lease', id);
      expect(await ctl(follower2, 'lease', 'keep-alive', '--once', id)).toBe(
        `lease ${id} keepalived with TTL(60)\n`,
      );
      for (const via of cluster.members) {
        expect(await ctl(via, 'lease', 'timetolive', id, '--keys')).toMatch(
          /granted with TTL\(60s\), remaining\((5\d|60)s\), attached keys\(\[leased\]\)/,
        );
        expect(await ctl(via, 'lease', 'list')).toContain(id);
      }
      await ctl(follower2, 'lease', 'revoke', id);
      expect(await ctl(leader, 'get', 'leased')).toBe('');
      for (const via of cluster.members) {
        expect(await ctl(via, 'lease', 'timetolive', id)).toBe(`lease ${id} already expired\n`);
      }
    });

    test('a watch on a follower delivers writes made through the other members', async () => {
      const watch = start(follower1, 'watch', '--prefix', 'watched/');
      await eventually(async () => {
        await ctl(follower2, 'put', 'watched/a', '1');
        await watch.printed('PUT\nwatched/a\n1\n', 300);
      });
      await ctl(leader, 'put', 'watched/b', '2');
      await watch.printed('PUT\nwatched/b\n2\n');
      await ctl(follower2, 'del', 'watched/b');
      await watch.printed('DELETE\nwatched/b\n');
    });

    test('a lock held through one member blocks a client of another', async () => {
      const first = start(follower1, 'lock', 'mutex');
      await first.printed(/^mutex\/[0-9a-f]+\n/);
      const second = start(follower2, 'lock', 'mutex');
      await eventually(async () => {
        const waiting = (await ctl(leader, 'get', '--prefix', '--keys-only', 'mutex/')).match(
          /mutex/g,
        )?.length;
        if (waiting !== 2) throw new Error("it hasn't come yet");
      });
      expect(second.stdout).toBe('');
      await first.end('SIGINT');
      await second.printed(/^mutex\/[0-9a-f]+\n/);
    });

    test('a compaction through a follower applies to all members', async () => {
      const { header } = JSON.parse(await ctl(follower1, 'put', 'compacted', '1', '-w', 'json'));
      await ctl(follower1, 'put', 'compacted', '2');
      expect(await ctl(follower1, 'compact', String(header.revision + 1))).toContain('compacted revision');
      for (const via of cluster.members) {
        await eventually(async () => {
          const { code, stderr } = await cluster.etcdctl(
            ['get', 'compacted', '--rev', String(header.revision)],
            [via],
          );
          if (code === 0) throw new Error(`${via.name} has it still`);
          expect(stderr).toContain('required revision has been compacted');
        });
      }
    });

    test('move-leader transfers leadership to the target in the next term, and only the leader accepts it', async () => {
      const id = async (member: ClusterMember): Promise<string> =>
        (await cluster.idOf(member, member)).toString(16);
      const rejected = await cluster.etcdctl(['move-leader', await id(follower2)], [follower1]);
      expect([rejected.code, rejected.stderr]).toEqual([
        expect.any(Number),
        expect.stringContaining('no leader endpoint'),
      ]);
      expect(rejected.code).not.toBe(0);
      const { raftTerm } = await leader.status();
      expect(await ctl(leader, 'move-leader', await id(follower2))).toBe(
        `Leadership transferred from ${await id(leader)} to ${await id(follower2)}\n`,
      );
      expect(await cluster.waitForStableLeader()).toBe(follower2);
      expect((await follower2.status()).raftTerm).toBe(raftTerm + 1);
      await findLeader();
    });

    test('a learner is added, catches up, serves no reads, is promoted and removed', async () => {
      await ctl(follower1, 'put', 'shared', 'before the fourth');
      const learner = await cluster.createMember('m4');
      const added = await eventually(
        () => ctl(follower1, 'member', 'add', 'm4', '--learner', '--peer-urls', learner.peerUrl),
        { timeoutMs: 20_000 },
      );
      // An ID with leading zeros is padded with spaces.
      const id = /^Member +([0-9a-f]+) added (?:as learner )?to cluster/.exec(added)?.[1] ?? '';
      learner.start('existing');
      await learner.ready();
      // The learner publishes its name only once it knows a leader.
      const line = `${id}, started, m4, ${learner.peerUrl}, http://${learner.endpoint}, true\n`;
      await eventually(async () => expect(await ctl(follower2, 'member', 'list')).toContain(line));
      const read = await cluster.etcdctl(['get', 'shared'], [learner]);
      expect([read.code, read.stderr]).toEqual([1, expect.stringContaining('rpc not supported for learner')]);
      expect(await ctl(learner, 'get', 'shared', '--consistency', 's')).toContain('shared\n');
      // Promotion is rejected until the learner has caught up.
      expect(await eventually(() => ctl(follower1, 'member', 'promote', id))).toMatch(
        new RegExp(`^Member +${id} promoted in cluster`),
      );
      expect(await ctl(learner, 'get', 'shared')).toContain('shared\n');
      expect(await ctl(learner, 'put', 'shared', 'by the fourth')).toBe('OK\n');
      expect(await ctl(leader, 'get', 'shared')).toBe('shared\nby the fourth\n');
      expect(await eventually(() => ctl(follower1, 'member', 'remove', id), { timeoutMs: 20_000 })).toMatch(
        new RegExp(`^Member +${id} removed from cluster`),
      );
      const { code } = (await learner.process?.exited) ?? {};
      if (CLUSTER_KIND === 'confetd')
        expect([code, learner.process?.output]).toEqual([
          expect.any(Number),
          expect.stringMatching(/removed/),
        ]);
      expect(await ctl(follower1, 'member', 'list')).not.toContain('m4');
      cluster.forget(learner);
    });
  },
);

interface State {
  readonly Endpoint: string;
  readonly Status: {
    readonly header: { readonly member_id: string; readonly revision: number };
    readonly leader: string;
    readonly raftTerm: number;
  };
}
