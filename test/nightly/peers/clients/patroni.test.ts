import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PatroniNode } from '../../../compat/clients/patroni-node.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../../support/cluster.ts';
import type { ClusterMember } from '../../../support/cluster-member.ts';
import { eventually, runConfetctl } from '../../../support/daemon.ts';
import { peers } from '../../../support/peers.ts';

const USER = { username: 'patroni', password: 'secret' };

/** Commands that enable authentication, with a user who may access only Patroni's keys. */
const AUTH_SETUP = [
  ['user', 'add', `root:${USER.password}`],
  ['role', 'add', 'patroni'],
  ['role', 'grant-permission', 'patroni', 'readwrite', '/service/', '--prefix'],
  ['user', 'add', `${USER.username}:${USER.password}`],
  ['user', 'grant-role', USER.username, 'patroni'],
  ['auth', 'enable'],
];

/** The name of the section in Patroni's settings selects the API: `etcd` is v2, `etcd3` is v3. */
const STORES = [
  { section: 'etcd', setup: [], login: {} },
  // Patroni lists the members before it logs in, which etcd denies since 3.6. `use_proxies` skips that request.
  { section: 'etcd3', setup: AUTH_SETUP, login: { ...USER, use_proxies: true } },
];

describe.skipIf(!peers('patroni', 'postgres')).each(STORES)(
  'two PostgreSQL servers under Patroni, with its section $section,',
  ({ section, setup, login }) => {
    let cluster: Cluster;
    let leader: ClusterMember;
    let nodes: readonly [PatroniNode, PatroniNode];

    beforeAll(async () => {
      cluster = await Cluster.start({ kind: 'confetd', args: () => ['--admin-group', 'postgres'] });
      // Finding the leader would need credentials after the setup.
      leader = await cluster.leader();
      for (const command of setup)
        expect(await runConfetctl(['--endpoints', cluster.endpoints, ...command])).toMatchObject({ code: 0 });
      const store = { [section]: { hosts: cluster.members.map(({ endpoint }) => endpoint), ...login } };
      nodes = [await PatroniNode.create('one', store), await PatroniNode.create('two', store)];
    }, CLUSTER_TEST_TIMEOUT_MS);
    afterAll(async () => {
      await Promise.all((nodes ?? []).map((node) => node.stop()));
      await cluster?.close();
    }, CLUSTER_TEST_TIMEOUT_MS);

    const rowsOf = (node: PatroniNode): Promise<string> =>
      node.sql("SELECT string_agg(note, ' ' ORDER BY note) FROM notes");
    const expectReplicated = (node: PatroniNode, rows: string): Promise<void> =>
      eventually(async () => expect(await rowsOf(node)).toBe(rows), {
        timeoutMs: CLUSTER_TEST_TIMEOUT_MS,
        what: () => `${node.name} doesn't replicate:\n${node.output}`,
      });

    test(
      'elect a leader, and the other one takes over when the leader is killed',
      async () => {
        const [one, two] = nodes;
        one.start();
        await one.waitForRole('primary', CLUSTER_TEST_TIMEOUT_MS);
        two.start();
        await two.waitForRole('replica', CLUSTER_TEST_TIMEOUT_MS);
        await one.sql("CREATE TABLE notes (note text); INSERT INTO notes VALUES ('a')");
        await expectReplicated(two, 'a');

        await one.kill();
        await two.waitForRole('primary', CLUSTER_TEST_TIMEOUT_MS);
        await two.sql("INSERT INTO notes VALUES ('b')");
        one.start();
        await one.waitForRole('replica', CLUSTER_TEST_TIMEOUT_MS);
        await expectReplicated(one, 'a b');
      },
      4 * CLUSTER_TEST_TIMEOUT_MS,
    );

    test(
      'keep their leader when the leader of confetd is killed',
      async () => {
        const [one, two] = nodes;
        const { timeline } = await two.state();
        await leader.kill();
        // Patroni renews its lock in every iteration of its loop, and steps down if it can't.
        let last = Date.now() / 1_000;
        for (let round = 0; round < 3; round++) {
          last = await eventually(
            async () => {
              const { dcs_last_seen: seen } = await two.state();
              expect(seen).toBeGreaterThan(last);
              return seen;
            },
            { timeoutMs: CLUSTER_TEST_TIMEOUT_MS, what: () => two.output },
          );
        }
        await two.waitForRole('primary', 0);
        expect((await two.state()).timeline).toBe(timeline);
        await two.sql("INSERT INTO notes VALUES ('c')");
        await expectReplicated(one, 'a b c');
      },
      2 * CLUSTER_TEST_TIMEOUT_MS,
    );
  },
);
