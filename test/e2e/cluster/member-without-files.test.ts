// Deployments on two members with files, while the third, which only holds the keys, is down.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import { eventually, scratch, spawnConfetctl, writeFiles } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { Backend, Balancer } from '../fleet/balancers.ts';

/** A file whose check rejects `bad`, and hangs while the file `hold` exists. */
const gatedFiles = (directory: string) => ({
  'conf.d/gated.toml': `[template]
src = "gated.tmpl"
dest = "${directory}/gated"
keys = ["/gated"]
check_cmd = "while test -e ${directory}/hold; do sleep 0.05; done; ! grep bad {{.src}}"
`,
  'templates/gated.tmpl': '{{getv "/gated" "none"}}\n',
});

describe.skipIf(!peers('nginx'))('a stopped member without files', () => {
  test('is not counted, and a failure is printed early', { timeout: CLUSTER_TEST_TIMEOUT_MS }, async () => {
    const balancers = { m1: await Balancer.create('nginx'), m2: await Balancer.create('nginx') };
    const directories: Record<string, string> = { m3: scratch() };
    for (const [name, { directory }] of Object.entries(balancers)) {
      directories[name] = directory;
      writeFiles(directory, gatedFiles(directory));
    }
    const args = (name: string) => ['--confdir', directories[name] ?? ''];
    const cluster = await Cluster.start({ kind: 'confetd', renders: true, args });
    onTestFinished(() => cluster.close());
    const endpoint = ['--endpoints', cluster.member('m1').endpoint];
    const ctl = (...words: string[]) => confetctl([...endpoint, ...words]);
    for (const key of ['/web/a', '/web/b'])
      await ctl('put', key, JSON.stringify({ address: (await Backend.start()).address, off: false }));
    await eventually(async () => expect((await ctl('wait')).stdout).toMatch(/^m3 +up to date/m));
    for (const balancer of Object.values(balancers)) await balancer.start();
    await eventually(async () => expect((await ctl('status')).stdout).toContain('3 hosts: 3 up to date'));
    await cluster.member('m3').stop();
    await cluster.waitForStableLeader(cluster.others(cluster.member('m3')));

    expect(await ctl('del', '--drain', '/web/b')).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining('have no file or hook: m3\n'),
    });

    writeFiles(balancers.m2.directory, { hold: '' });
    const put = spawnConfetctl([
      ...endpoint,
      'put',
      '--wait',
      '--check=false',
      '--timeout=1m',
      '/gated',
      'bad',
    ]);
    await eventually(() => expect(put.output).toMatch(/m1 +failed: \S+gated\nstill waiting/));
    rmSync(join(balancers.m2.directory, 'hold'));
    await eventually(() => expect(put.output).toContain("2 of 2 hosts haven't"));
  });
});
