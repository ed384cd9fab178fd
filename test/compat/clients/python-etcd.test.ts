import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import { pythonWith } from '../../support/peers.ts';

const python = pythonWith('etcd');

describe.skipIf(python === undefined)('python-etcd', () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await Cluster.start({ kind: 'confetd' });
  }, CLUSTER_TEST_TIMEOUT_MS);
  afterAll(() => cluster?.close());

  test(
    'reads, writes, waits and locks, and misses no change when its member stops',
    async () => {
      const leader = await cluster.leader();
      const [member, other] = cluster.others(leader);
      if (member === undefined || other === undefined) throw new Error('there are three members');
      const ports = [member, other, leader].map(({ clientPort }) => String(clientPort));
      const client = new Child(python ?? '', [join(import.meta.dirname, 'python-etcd.py'), ...ports]);
      const put = async (number: number): Promise<void> => {
        const body = new URLSearchParams({ value: String(number) });
        const url = `http://${leader.endpoint}/v2/keys/log/${number}`;
        expect((await fetch(url, { method: 'PUT', body })).status).toBe(201);
      };
      await client.printed('following', CLUSTER_TEST_TIMEOUT_MS);
      await put(0);
      await client.printed('received 0');
      await member.stop();
      for (const number of [1, 2, 3, 4]) await put(number);
      expect(await client.exited, client.output).toEqual({ code: 0, signal: null });
    },
    CLUSTER_TEST_TIMEOUT_MS,
  );
});
