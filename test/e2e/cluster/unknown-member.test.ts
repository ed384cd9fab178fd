import { rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CLUSTER_KIND, CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';

describe.skipIf(CLUSTER_KIND === 'etcd')(
  "a process that isn't a member exits with an error",
  { timeout: CLUSTER_TEST_TIMEOUT_MS },
  () => {
    let cluster: Cluster;
    let outsider: ClusterMember;
    let flags: readonly string[] = [];
    beforeAll(async () => {
      cluster = await Cluster.start({ args: (name) => (name === 'stranger' ? flags : []) });
      outsider = await cluster.createMember('stranger');
    });
    afterAll(() => cluster?.close());

    /** Expects the process to exit with the message, and the cluster to keep its leader and term. */
    async function expectRejected(
      state: 'new' | 'existing',
      extraFlags: readonly string[],
      message: RegExp,
    ): Promise<void> {
      const three = cluster.others(outsider);
      const leader = await cluster.waitForStableLeader(three);
      const { raftTerm } = await leader.status();
      flags = extraFlags;
      const child = outsider.start(state);
      const { code } = await child.exited;
      expect(child.output).toMatch(message);
      expect(child.output).not.toContain('Node.js v');
      expect(code).toBeGreaterThan(0);
      rmSync(outsider.dataDir, { recursive: true, force: true });
      expect(await cluster.waitForStableLeader(three)).toBe(leader);
      expect((await leader.status()).raftTerm).toBe(raftTerm);
    }

    const initialCluster = (...members: readonly ClusterMember[]): string =>
      members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');

    test("if --initial-cluster doesn't list it", async () => {
      const without = initialCluster(...cluster.others(outsider));
      await expectRejected('new', ['--initial-cluster', without], /--initial-cluster/);
    });

    test('if it was never added', async () => {
      await expectRejected('existing', [], /member add|not a member|--initial-cluster/);
    });
  },
);
