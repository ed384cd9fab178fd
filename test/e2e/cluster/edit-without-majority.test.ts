// An emergency edit by hand, made while no key can be changed.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import { eventually, scratch, writeFiles } from '../../support/daemon.ts';

test('an edit without a majority stays until its keys change', {
  timeout: CLUSTER_TEST_TIMEOUT_MS,
}, async () => {
  const [directory, empty] = [scratch(), scratch()];
  const dest = join(directory, 'servers');
  writeFiles(directory, {
    'conf.d/servers.toml': `[template]\nsrc = "servers.tmpl"\ndest = "${dest}"\nkeys = ["/web"]\n`,
    'templates/servers.tmpl': '{{getv "/web" "none"}}',
  });
  const args = (name: string) => ['--confdir', name === 'm1' ? directory : empty, '--interval=1'];
  const cluster = await Cluster.start({ kind: 'confetd', renders: true, args });
  onTestFinished(() => cluster.close());
  const host = cluster.member('m1');
  const ctl = (...words: string[]) => confetctl(['--endpoints', host.endpoint, ...words]);
  const put = async (value: string) =>
    expect(await ctl('put', '--wait', '--local', '/web', value)).toMatchObject({ exitCode: 0 });
  const logs = (text: string) => eventually(() => expect(host.process?.output).toContain(text));
  const text = () => readFileSync(dest, 'utf8');
  await put('a');
  await put('a b');

  await Promise.all(cluster.others(host).map((member) => member.kill()));
  await logs('the source is lost');
  expect((await ctl('del', '--command-timeout=1s', '/other')).stderr).toMatch(/confetctl\s+pause/);
  writeFileSync(dest, 'a');
  await logs('left unchanged');
  expect(text()).toBe('a');

  await host.kill();
  await Promise.all(cluster.members.map((member) => member.restart()));
  await logs('left unchanged');
  const { stdout } = await ctl('status', '--local');
  expect(stdout.replace(/\s+/g, ' ')).toMatch(/next change of the file's keys overwrites the edit.* pause /);
  expect(text()).toBe('a');
  await put('c');
  expect(text()).toBe('c');
});
