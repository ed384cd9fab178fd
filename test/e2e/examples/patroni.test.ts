import { dirname } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parse } from 'yaml';
import { PASSWORD, PatroniNode } from '../../compat/clients/patroni-node.ts';
import { haproxyPrograms } from '../../compat/haproxy/programs.ts';
import { CLUSTER_TEST_TIMEOUT_MS } from '../../support/cluster.ts';
import { Daemon } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { Example } from './example.ts';

const haproxy = (await haproxyPrograms()).find(({ version }) => /^3\.[24]\./.test(version))?.path ?? '';

test.skipIf(!peers('patroni', 'postgres') || haproxy === '')(
  'HAProxy leads to the primary, also after a server has joined and taken over',
  async () => {
    vi.stubEnv('PATH', `${dirname(haproxy)}:${process.env.PATH}`);
    const example = await Example.copy('patroni', [5000]);
    const args = example.block('daemon').trim().split(' ').slice(1);
    const daemon = await Daemon.start({ cwd: example.directory, args });
    onTestFinished(async () => {
      await example.run(example.block('stop'));
      await daemon.stop();
    });
    const store = parse(example.block('in patroni.yml').replace('127.0.0.1:2379', daemon.endpoint));
    const [one, two] = [await PatroniNode.create('one', store), await PatroniNode.create('two', store)];
    onTestFinished(async () => {
      await Promise.all([one.stop(), two.stop()]);
    });
    const expectQueriesAt = async (node: PatroniNode): Promise<void> => {
      await node.waitForRole('primary', CLUSTER_TEST_TIMEOUT_MS);
      const query = async () => (await example.run(example.block('query'), { PGPASSWORD: PASSWORD })).stdout;
      const port = await node.sql('SHOW port');
      await expect.poll(query, { interval: 500 }).toBe(example.block('output').replace('5432', port));
    };
    const servers = () => example.read('haproxy.cfg').match(/^ +server \w+/gm);

    one.start();
    await expect.poll(servers, { timeout: CLUSTER_TEST_TIMEOUT_MS }).toEqual(['    server one']);
    expect(await example.run(example.block('start').replace('/usr/sbin/haproxy', haproxy))).toMatchObject({
      code: 0,
    });
    await expectQueriesAt(one);

    two.start();
    await two.waitForRole('replica', CLUSTER_TEST_TIMEOUT_MS);
    await one.stop();
    await expectQueriesAt(two);
    await expect.poll(servers).toEqual(['    server two']);
  },
  2 * CLUSTER_TEST_TIMEOUT_MS,
);
