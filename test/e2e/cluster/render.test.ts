import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { KVService } from '../../../src/proto/generated/etcd_rpc.ts';
import { put } from '../../compat/etcd/rpc.ts';
import { CLUSTER_KIND, CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { claimPort, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { NEW_MEMBER } from '../../support/messages.ts';

/** Creates a host's configuration directory, and returns it with the destination of its file. */
function host(): { confdir: string; file: string } {
  const directory = scratch();
  const file = join(directory, 'out/hosts.conf');
  writeFiles(directory, {
    'conf.d/hosts.toml': `[template]\nsrc = "hosts.conf.hbs"\ndest = "${file}"\ncreate_dest_dirs = true\nkeys = ["/hosts"]\n`,
    'templates/hosts.conf.hbs': '{{#each (gets "/hosts/*")}}{{key}}={{value}}\n{{/each}}',
  });
  return { confdir: directory, file };
}

describe.skipIf(CLUSTER_KIND === 'etcd')(
  'renderers in a cluster',
  { timeout: CLUSTER_TEST_TIMEOUT_MS },
  () => {
    let cluster: Cluster;
    afterEach(() => cluster?.close());

    test('a put updates the files on all three hosts, also after the leader fails, and the old leader catches up', async () => {
      const hosts = new Map(['m1', 'm2', 'm3'].map((name) => [name, host()]));
      cluster = await Cluster.start({
        renders: true,
        args: (name) => ['--confdir', hosts.get(name)?.confdir ?? ''],
      });
      const files = (members: readonly ClusterMember[], has: string): Promise<string[]> =>
        Promise.all(
          members.map(({ name, process }) =>
            waitForFile(hosts.get(name)?.file ?? '', (text) => text.includes(has), {
              what: () => `${name}:\n${process?.output ?? ''}`,
            }),
          ),
        );
      const leader = await cluster.leader();
      const [first, second] = cluster.others(leader) as [ClusterMember, ClusterMember];
      await first.call(KVService.put, put('/hosts/a', '1'));
      expect(new Set(await files(cluster.members, '=1\n')).size).toBe(1);

      await leader.kill();
      await cluster.waitForStableLeader();
      await second.call(KVService.put, put('/hosts/b', '2'));
      expect(new Set(await files([first, second], '=2\n')).size).toBe(1);
      await leader.restart();
      expect(new Set(await files(cluster.members, '=2\n')).size).toBe(1);
    });

    test('without a quorum, a new member neither serves nor renders, but one that has caught up does', async () => {
      const hosts = { m1: host(), m2: host(), m3: host() };
      const metrics = `http://127.0.0.1:${await claimPort()}`;
      cluster = await Cluster.create({
        renders: true,
        args: (name) => [
          ...['--confdir', hosts[name as keyof typeof hosts].confdir],
          ...(name === 'm3' ? ['--listen-metrics-urls', metrics] : []),
        ],
      });
      const [first, second, late] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
      for (const member of [first, second]) member.start('new');
      await cluster.waitForStableLeader();
      await first.call(KVService.put, put('/hosts/a', '1'));
      await waitForFile(hosts.m1.file, (text) => text === '/hosts/a=1\n');
      await Promise.all([first.stop(), second.stop()]);

      const waiting = late.start('new');
      await waiting.printed(NEW_MEMBER);
      expect((await fetch(`${metrics}/readyz`)).status).toBe(503);
      await expect(fetch(`http://${late.endpoint}/version`)).rejects.toThrow();
      expect(await late.stop()).toEqual({ code: 0, signal: null });
      expect(waiting.output).not.toContain('serving clients');
      expect(existsSync(hosts.m3.file)).toBe(false);

      rmSync(hosts.m1.file);
      first.start('new');
      await waitForFile(hosts.m1.file, (text) => text === '/hosts/a=1\n');
      late.start('new');
      expect(await waitForFile(hosts.m3.file, () => true)).toBe('/hosts/a=1\n');
    });
  },
);
