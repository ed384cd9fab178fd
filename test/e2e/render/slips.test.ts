import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Daemon, eventually, runConfetd, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { exportedProblems } from '../../support/metrics.ts';

test('the commands explain an overwritten entry, and an edit that would lose a list', async () => {
  const cwd = scratch();
  const loop = (type: string) => ({
    'templates/web.hbs': `{{#each (validGets "/web/*" "${type}")}}{{value}}{{/each}}`,
  });
  writeFiles(cwd, { 'conf.d/web.toml': '[template]\nsrc = "web.hbs"\ndest = "web.conf"\n', ...loop('port') });
  const daemon = await Daemon.start({ cwd, args: ['--confdir', '.'] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  const confetctl = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await daemon.confetctl(...line.split(' '));
    return `${stdout}${stderr}exit ${code}`;
  };

  await confetctl('put --wait /web/a 80');
  expect(await confetctl('put --wait --check=false /web/new 8O')).toMatch(/left out\nError.*exit 1$/s);
  const overwritten = await confetctl('put --wait --check=false /web/a 8O');
  expect(overwritten).toMatch(/so the file loses the previous, valid value too.*exit 1$/s);
  const [rollback] = /rollback \/web\/a --revision \d+/.exec(overwritten) ?? [];
  expect(await confetctl(`${rollback} --wait`)).toMatch(/exit 0$/);

  writeFiles(cwd, loop('ip'));
  expect(await confetctl('wait --local')).toMatch(/blocked.*exit 1$/s);
  expect(await confetctl('why --local')).toContain('last change: an edit of the template or the resource');
  for (const command of ['render --diff', 'validate --check-backend']) {
    const args = [...command.split(' '), '--confdir', '.', '--node', daemon.endpoint];
    const { code, stdout, stderr } = await runConfetd(args, {
      cwd,
      env: { CONFETD_DATA_DIR: daemon.dataDir },
    });
    expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('web.conf: blocked')]);
  }
  expect(readFileSync(join(cwd, 'web.conf'), 'utf8')).toBe('80');
});

test('a list without a valid key fails status, also after a restart, but holds back no change', async () => {
  const cwd = scratch();
  writeFiles(cwd, {
    'conf.d/web.toml': '[template]\nsrc = "web.hbs"\ndest = "web.conf"\n',
    'templates/web.hbs': '{{#each (validGets "/web/*" "port")}}{{value}} {{/each}}{{getv "/mode" ""}}',
  });
  const start = () => Daemon.start({ cwd, args: ['--confdir', '.'] });
  let daemon = await start();
  onTestFinished(async () => {
    await daemon.stop();
  });
  const exitCode = async (line: string) => (await daemon.confetctl(...line.split(' '))).code;

  await exitCode('put /web/a 8O');
  expect(await exitCode('put --wait --strict /mode on')).toBe(0);
  expect(readFileSync(join(cwd, 'web.conf'), 'utf8')).toBe('on');
  expect([await exitCode('status'), await exitCode('status web')]).toEqual([1, 1]);

  await daemon.stop();
  daemon = await start();
  expect([await exitCode('wait --local'), await exitCode('status --local web')]).toEqual([0, 1]);
  expect(await exportedProblems(daemon.endpoint)).toContainEqual(
    expect.stringMatching(/^critical ListInvalid /),
  );

  expect([await exitCode('put --wait /web/b 80\n'), await exitCode('status')]).toEqual([0, 0]);
  expect(readFileSync(join(cwd, 'web.conf'), 'utf8')).toBe('80 on');
});

test("status NAME fails for another host's invalid list, but not for that of a resource with a similar dest", async () => {
  const store = await Daemon.start({ args: ['--no-render'] });
  const cwd = scratch();
  writeFiles(cwd, {
    'conf.d/web.toml': '[template]\nsrc = "web.hbs"\ndest = "web.conf"\n',
    'conf.d/site.toml': '[template]\nsrc = "site.hbs"\nfor_each = "/sites/*"\ndest = "{{name}}.conf"\n',
    'templates/web.hbs': '{{#each (validGets "/web/*" "port")}}{{value}} {{/each}}',
    'templates/site.hbs': 'site',
  });
  for (const key of ['/web/a', '/sites/shop']) await store.confetctl('put', key, '8O');
  const host = spawnConfetd(['etcdv3', '--node', store.url, '--watch', '--confdir', cwd], { cwd });
  onTestFinished(async () => {
    await host.end('SIGTERM');
    await store.stop();
  });
  await eventually(async () => expect((await store.confetctl('status')).stdout).toContain('/web/'));
  const exitCode = async (name: string) => (await store.confetctl('status', name)).code;
  expect([await exitCode('web'), await exitCode('site')]).toEqual([1, 0]);
});

test('a wait or a drain stores no value that the templates on disk reject', async () => {
  const cwd = scratch();
  const site = (type: string) => ({
    'templates/site.hbs': `{{#each (validGets (printf "%s/*" @item) "${type}")}}{{value}}{{/each}}`,
  });
  writeFiles(cwd, {
    'conf.d/site.toml': '[template]\nsrc = "site.hbs"\nfor_each = "/sites/*"\ndest = "{{name}}.conf"\n',
    ...site('ip:port'),
  });
  const daemon = await Daemon.start({ cwd, args: ['--confdir', '.'] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  const run = (line: string) => daemon.confetctl(...line.split(' '));

  await run('put --wait /sites/shop/a 10.0.0.2:80');
  expect(await run('put --wait /sites/shop/a 10.0.0.1:80\n')).toMatchObject({ code: 0 });
  for (const flag of ['--wait', '--drain'])
    expect(await run(`put ${flag} /sites/shop/a 10.0.0.9`)).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringMatching(/nothing was stored.*site\.hbs: .*IP:PORT.*--check=false/s),
    });
  expect((await run('get --print-value-only /sites/shop/a')).stdout).toBe('10.0.0.1:80\n\n');
  expect(await run('put --wait --ignore-value /sites/shop/a')).toMatchObject({ code: 0 });

  writeFiles(cwd, site('host:port'));
  expect(await run('put --wait /sites/shop/a db:80')).toMatchObject({ code: 0 });
  expect(readFileSync(join(cwd, 'shop.conf'), 'utf8')).toBe('db:80');
});
