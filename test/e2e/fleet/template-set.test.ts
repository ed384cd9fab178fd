// `apply --template-set` and `wait --template-set` compare the hosts and the store with a checkout.

import { mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import { Daemon, directoryWith, eventually, writeFiles } from '../../support/daemon.ts';

const resource = (name: string, more = '') => ({
  [`conf.d/${name}.toml`]: `[template]\nsrc = "${name}.hbs"\ndest = "${name}.conf"\nkeys = ["/${name}"]\n${more}`,
});
const template = (text: string) => ({ 'templates/web.hbs': `${text} {{web.a}}\n` });
const fails = (pattern: RegExp) => ({ exitCode: 1, stderr: expect.stringMatching(pattern) });
const prints = (text: string) => ({ exitCode: 0, stdout: expect.stringContaining(text) });

/** A checkout, and the commands that are run for it. */
function checkoutFor(endpoint: string) {
  const checkout = directoryWith({ ...resource('web'), ...template('one') });
  const ctl = (line: string, stdin = '') => confetctl(['--endpoints', endpoint, ...line.split(' ')], stdin);
  const apply = (flags: string, keys = '/web/a: 1') =>
    ctl(`apply - --confdir ${checkout} --template-set prod ${flags}`, keys);
  const stored = async () =>
    (await ctl('get --prefix /web/')).stdout + (await ctl('get --prefix /_templates/')).stdout;
  return { checkout, ctl, apply, stored };
}

test('nothing is stored while a host has other templates, another set or another conf.d', {
  timeout: 180_000,
}, async () => {
  const [withSet, onDisk, staging] = [
    resource('web'),
    { ...resource('web'), ...template('one') },
    resource('other'),
  ].map((files) => directoryWith(files)) as [string, string, string];
  const flags: Record<string, string[]> = {
    m1: ['--confdir', withSet, '--template-set', 'prod'],
    m2: ['--confdir', onDisk],
    m3: ['--confdir', staging, '--template-set', 'staging'],
  };
  const cluster = await Cluster.start({ renders: true, args: (name) => flags[name] ?? [] });
  onTestFinished(() => cluster.close());
  const { checkout, ctl, apply, stored } = checkoutFor(cluster.members[0]?.endpoint ?? '');

  // m2 has the same templates on its disk, and m3 reads nothing of the commit.
  expect(await apply('--wait')).toMatchObject(prints('2 added'));
  expect((await ctl('status')).stdout).not.toMatch(/different templates|templates? differ/i);
  const before = await stored();
  const { stdout } = await ctl(`wait --confdir ${checkout} --hosts m1 --timeout 1s`);
  expect(stdout).toMatch(/add\s+--template-set\s+prod/);

  writeFiles(checkout, template('two'));
  expect(await apply('--timeout 100ms', '/web/a: 2')).toMatchObject(
    fails(/nothing was stored: .*\n {4}m2: has other templates.*\n.*--hosts/),
  );
  expect(await apply('--dry-run')).toMatchObject({
    ...prints('+two 1'),
    stderr: expect.stringMatching(/^warning: m2: /),
  });
  writeFiles(checkout, template('one'));

  writeFiles(staging, resource('web'));
  await eventually(async () =>
    expect(await apply('--timeout 100ms')).toMatchObject(
      fails(/m3: runs with --template-set staging, not prod/),
    ),
  );
  writeFiles(checkout, resource('web', 'mode = "0644"'));
  expect(await apply('--wait --timeout 100ms --hosts m1', '/web/a: 2')).toMatchObject(
    fails(/configuration\n {4}m1: has other files in conf.d.*\nIf/),
  );
  expect(await stored()).toBe(before);

  // The command waits for a conf.d that is on its way.
  writeFiles(withSet, resource('web', 'mode = "0644"'));
  expect(await apply('--wait --hosts m1', '/web/a: 2')).toMatchObject(prints('1 changed'));
});

test('a single daemon gets whole commits, and is compared even if nothing is left to store', {
  timeout: 90_000,
}, async () => {
  const host = directoryWith(resource('web'));
  const daemon = await Daemon.start({ cwd: host, args: ['--confdir', host, '--template-set', 'prod'] });
  onTestFinished(async () => {
    await daemon.kill();
  });
  const { checkout, ctl, apply, stored } = checkoutFor(daemon.endpoint);
  const wait = (timeout: string) =>
    ctl(`wait --confdir ${checkout} --template-set prod --timeout ${timeout}`);
  const copy = (files: Record<string, string>) => {
    for (const directory of [checkout, host]) writeFiles(directory, files);
  };
  writeFiles(checkout, { 'templates/unused.hbs': 'unused\n' });
  expect(await apply('--wait')).toMatchObject(prints('revision 2: 3 added'));
  expect(await apply('--wait')).toMatchObject(prints('nothing to do: 1 key and 2 templates unchanged'));
  expect(await wait('30s')).toMatchObject({ exitCode: 0 });
  expect(await ctl(`wait --confdir ${checkout} --timeout 1s`)).toMatchObject(
    fails(/add --template-set prod/),
  );

  writeFiles(checkout, template('two'));
  rmSync(join(checkout, 'templates/unused.hbs'));
  expect(await wait('100ms')).toMatchObject(fails(/the set prod differs .* in web.hbs.* unused.hbs/));
  expect(JSON.parse((await apply('--dry-run -w json')).stdout).keys).toMatchObject([
    { template: 'prod/web.hbs', diff: expect.stringContaining('\n+two {{web.a}}\n') },
    { template: 'prod/unused.hbs', type: 'delete' },
  ]);
  expect(await apply('--wait')).toMatchObject(
    prints(
      '~ template prod/web.hbs\n    @@ -1,1 +1,1 @@\n    -one {{web.a}}\n    +two {{web.a}}\n- template prod/unused.hbs\n',
    ),
  );
  expect(readFileSync(join(host, 'web.conf'), 'utf8')).toBe('two 1\n');

  const before = await stored();
  writeFiles(checkout, template('{{#if'));
  expect(await apply('--wait')).toMatchObject(fails(/nothing was written.*correct the templates or keys/));
  const large = 'x'.repeat(900_000);
  writeFiles(checkout, { ...template(large), 'templates/large.hbs': large });
  expect(await apply('--wait')).toMatchObject(fails(/1\.6 MB.*or deploy several smaller commits/));
  rmSync(join(checkout, 'templates/web.hbs'));
  expect(await apply('--wait')).toMatchObject(fails(/nothing was written/));
  rmSync(join(checkout, 'templates/large.hbs'));
  expect(await apply('--wait')).toMatchObject(fails(/has no templates/));
  writeFiles(checkout, template('two'));
  mkdirSync(join(checkout, 'templates/parts'));
  symlinkSync('nowhere', join(checkout, 'templates/parts/link.hbs'));
  expect(await apply('--wait')).toMatchObject(fails(/link.hbs: no such file/));
  rmSync(join(checkout, 'templates/parts'), { recursive: true });
  for (const flags of [
    '--batches',
    '--follow',
    '--interval 1s',
    '--template-set=',
    '--template-set a/b',
    '--template-set ..',
  ])
    expect(await apply(flags), flags).toMatchObject({
      exitCode: 128,
      stderr: expect.stringMatching(/^Error: --template-set/m),
    });

  // A new resource whose template isn't in the commit.
  copy(resource('new'));
  expect(await apply('--wait')).toMatchObject({ exitCode: 1 });
  expect(await apply('--wait', '/web/a: 2')).toMatchObject(
    fails(/nothing was written.*correct the templates or keys/),
  );
  expect(await stored()).toBe(before);
  rmSync(join(checkout, 'conf.d/new.toml'));
  expect(await apply('--wait --timeout 100ms')).toMatchObject(fails(/has other files in conf.d/));
  rmSync(join(host, 'conf.d/new.toml'));

  // A template is no server.
  writeFiles(checkout, { 'templates/unused.hbs': 'unused\n' });
  await apply('--wait');
  rmSync(join(checkout, 'templates/unused.hbs'));
  expect(await apply('--drain --strict')).toMatchObject({ exitCode: 0, stderr: '' });

  // A sensitive file masks the texts of its set.
  copy(resource('web', 'sensitive = true'));
  await wait('30s');
  writeFiles(checkout, template('three'));
  expect(await apply('--dry-run')).toMatchObject(prints('~ template prod/web.hbs  (sensitive)\n\n'));
  expect(JSON.parse((await apply('--dry-run -w json')).stdout).keys).toEqual([
    { type: 'put', key: btoa('/_templates/prod/web.hbs'), template: 'prod/web.hbs', sensitive: true },
  ]);

  // The host's conf.d changes during the wait.
  const reload = `touch ${host}/reloading; until test -e ${host}/done; do sleep 0.05; done`;
  copy(resource('web', `reload_cmd = "${reload}"`));
  const applied = apply('--wait');
  await eventually(() => readFileSync(join(host, 'reloading')));
  writeFiles(host, { 'conf.d/more.toml': '[[hook]]\nkeys = ["/more"]\ncommand = "true"\n' });
  await eventually(async () => expect((await apply('--dry-run')).stderr).toContain('has other files'));
  writeFiles(host, { done: '' });
  expect(await applied).toMatchObject(fails(/is stored, but now not every host/));
});
