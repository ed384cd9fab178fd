import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { KVService, MaintenanceService, RangeRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { put } from '../../compat/etcd/rpc.ts';
import { Child } from '../../support/child.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster, NO_RECONFIG_CHECK } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { eventually } from '../../support/daemon.ts';
import { buildGoProgram, GO_BUILD_TIMEOUT_MS } from '../../support/go-program.ts';
import { goCompiler } from '../../support/peers.ts';

describe.skipIf(goCompiler() === undefined)('under a writing and watching Go client,', () => {
  let program: string;
  let cluster: Cluster;
  beforeAll(async () => {
    program = await buildGoProgram('replacement');
  }, GO_BUILD_TIMEOUT_MS);
  afterEach(() => cluster?.close());

  /** Waits until the client has written through the cluster, so that each step happens under load. */
  async function waitForWrites(member: ClusterMember): Promise<void> {
    const revision = async () => (await member.status()).header?.revision ?? 0;
    const before = await eventually(revision);
    await eventually(async () => expect(await revision()).toBeGreaterThan(before + 200));
  }

  test(
    'all members are replaced, and it sees no error, gap or repeated event',
    async () => {
      cluster = await Cluster.start({ electionMs: 1_000, args: () => NO_RECONFIG_CHECK });
      const leader = await cluster.leader();
      const [follower, last] = cluster.others(leader) as [ClusterMember, ClusterMember];
      await leader.call(KVService.put, put('first', 'x'));
      for (const member of cluster.members)
        await member.call(KVService.range, RangeRequest.fromPartial({ key: Buffer.from('first') }));
      const client = new Child(program, [cluster.endpoints], { open: true });
      await client.printed('running');

      const steps = [
        { old: follower, leads: false, via: leader },
        { old: leader, leads: true, via: last },
        // etcd may stop before it has responded to its own removal.
        { old: last, leads: true, via: cluster.kind === 'etcd' ? undefined : last },
      ];
      for (const { old, leads, via } of steps) {
        const added = await cluster.add(`new-${old.name}`, old);
        // The client knows the new member before it starts, and the old one until it has exited.
        client.write(`${cluster.endpoints}\n`);
        added.start('existing');
        await added.ready();
        await waitForWrites(added);
        const current = await cluster.leader();
        if (leads && current !== old)
          await current.call(MaintenanceService.moveLeader, { targetID: await cluster.idOf(old, old) });
        await cluster.remove(old, via ?? added);
        await old.process?.exited;
        await old.close();
        await cluster.waitForStableLeader();
        await waitForWrites(added);
      }

      client.write('\n');
      expect(await client.exited, client.output).toEqual({ code: 0, signal: null });
      const { writes, errors, violations } = JSON.parse(client.stdout.replace('running', ''));
      expect(violations).toEqual([]);
      expect(writes).toBeGreaterThan(1_000);
      // A removed etcd fails the requests in progress.
      if (cluster.kind === 'confetd') expect(errors, cluster.output).toEqual([]);
    },
    CLUSTER_TEST_TIMEOUT_MS,
  );
});
