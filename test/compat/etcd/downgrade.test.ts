import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cluster } from '../../support/cluster.js';
import type { ClusterMember } from '../../support/cluster-member.js';
import { eventually } from '../../support/daemon.js';
import { peer } from '../../support/peers.js';
import { KINDS } from './servers.js';

/** etcd changes its versions a few seconds after the request. */
const VERSION_CHANGE_WAIT = { timeoutMs: 30_000 };
const INVALID = 'Error: etcdserver: invalid downgrade target version';
const IN_PROGRESS = 'Error: etcdserver: cluster has a downgrade job in progress';

/** The tests build on each other. etcdutl is installed only with an etcdctl that has the command. */
describe.skipIf(peer('etcdutl') === undefined).each(KINDS)(
  'etcdctl downgrade on three members of %s',
  (kind) => {
    let cluster: Cluster;
    const flags = new Map<string, readonly string[]>();
    beforeAll(async () => {
      cluster = await Cluster.start({
        kind,
        args: (name) => flags.get(name) ?? [],
      });
      await expectAllToReport('3.6.0', '');
    }, 60_000);
    afterAll(() => cluster?.close());

    async function downgrade(...args: readonly string[]): Promise<string> {
      const { stdout, stderr } = await cluster.etcdctl(['downgrade', ...args], [cluster.member('m1')]);
      return /^Error: .*/m.exec(stderr)?.[0] ?? stdout.trim();
    }

    async function versionsOf(member: ClusterMember) {
      const { storageVersion, downgradeInfo } = await member.status();
      const version: unknown = await (await fetch(`http://${member.endpoint}/version`)).json();
      return { storageVersion, downgradeInfo, version };
    }

    function expectAllToReport(version: string, targetVersion: string, storage = version): Promise<void> {
      return eventually(async () => {
        for (const member of cluster.members) {
          expect(await versionsOf(member)).toEqual({
            storageVersion: storage,
            downgradeInfo: { enabled: targetVersion !== '', targetVersion },
            version: { etcdserver: expect.any(String), etcdcluster: version, storage: storage || undefined },
          });
        }
      }, VERSION_CHANGE_WAIT);
    }

    test('validate changes nothing, and cancel succeeds without a downgrade in progress', async () => {
      expect(await downgrade('validate', '3.5')).toBe('Downgrade validate success, cluster version 3.6');
      expect(await downgrade('enable', '3.4')).toBe(INVALID);
      expect(await downgrade('cancel')).toBe('Downgrade cancel success, cluster version 3.6');
      await expectAllToReport('3.6.0', '');
    });

    test('enabling lowers the versions, also on a member that has missed it', async () => {
      await cluster.member('m3').stop();
      await cluster.waitForStableLeader([cluster.member('m1'), cluster.member('m2')]);
      expect(await downgrade('enable', '3.5.9')).toBe('Downgrade enable success, cluster version 3.6');
      await cluster.member('m3').restart();
      await expectAllToReport('3.5.0', '3.5.0');
    }, 60_000);

    test('a second downgrade is rejected while one is in progress', async () => {
      for (const action of ['validate', 'enable']) {
        expect(await downgrade(action, '3.5')).toBe(INVALID);
        expect(await downgrade(action, '3.4')).toBe(IN_PROGRESS);
      }
    });

    test('the downgrade survives a restart, and cancel raises the versions again', async () => {
      await cluster.member('m1').stop();
      await cluster.member('m1').restart();
      await expectAllToReport('3.5.0', '3.5.0');
      expect(await downgrade('cancel')).toBe('Downgrade cancel success, cluster version 3.5');
      await expectAllToReport('3.6.0', '');
    }, 60_000);

    // With etcd, this test would need the binary of the previous version.
    test.runIf(kind === 'confetd')(
      'the downgrade completes when all members report the target version',
      async () => {
        await downgrade('enable', '3.5');
        await eventually(async () => expect(cluster.output).toContain('--reported-version=3.5.0'));
        for (const member of cluster.members) {
          expect((await member.status()).downgradeInfo?.enabled).toBe(true);
          flags.set(member.name, ['--reported-version=3.5.21']);
          await member.stop();
          await member.restart();
        }
        await expectAllToReport('3.5.0', '', '');
      },
      60_000,
    );
  },
);
