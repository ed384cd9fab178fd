import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Daemon, runConfetctl, runConfetd, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { FILES_STAY } from '../../support/messages.ts';

function project(template: string, settings = '') {
  const cwd = scratch();
  writeFiles(cwd, {
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${cwd}/out"\nkeys = ["/app"]\n${settings}`,
    'templates/a.tmpl': template,
    'defaults.yaml': 'app: {host: localhost, max_conns: 10}',
    'secrets/app/password': 'one',
  });
  const out = join(cwd, 'out');
  const run = (args: readonly string[], env = {}) => runConfetd([...args, '--confdir', cwd], { cwd, env });
  return { cwd, out, run };
}

const TEMPLATE = '{{getv "/app/host"}} {{getv "/app/max_conns"}} {{getv "/app/password"}}';
const backends = (...layers: readonly string[]) => layers.flatMap((layer) => ['--backend', layer]);

test('a member renders from defaults, its store and secrets, and waits while one of them is down', async () => {
  const { cwd, out } = project(TEMPLATE);
  writeFiles(cwd, {
    'conf.d/hook.toml': `[[hook]]\nkeys = ["/app"]\ncommand = "grep -o '/app/[a-z]*' >> ${cwd}/log"`,
  });
  const layers = backends('file=defaults.yaml', 'embedded', 'directory=secrets');
  const daemon = await Daemon.start({ cwd, args: ['--confdir', cwd, ...layers] });
  const ctl = (...args: readonly string[]) => runConfetctl(['--endpoints', daemon.endpoint, ...args]);
  await waitForFile(out, (text) => text === 'localhost 10 one');
  await waitForFile(join(daemon.dataDir, 'render/hooks.json'), (text) => text.includes('checkpoint'));

  expect(await ctl('put', '--wait', '/app/host', 'db1')).toMatchObject({ code: 0 });
  expect(readFileSync(out, 'utf8')).toBe('db1 10 one');
  writeFiles(cwd, { 'secrets/app/password': 'two' });
  await waitForFile(out, (text) => text === 'db1 10 two');

  writeFiles(cwd, { 'defaults.yaml': 'app: {host: ' });
  await daemon.process.printed(new RegExp(String.raw`${FILES_STAY}: layer 1 \(file\): .*defaults.yaml:1`));
  await daemon.process.printed('hooks are suspended');
  await ctl('put', '/app/other', '1');
  await ctl('del', '/app/host');
  expect(readFileSync(out, 'utf8')).toBe('db1 10 two');
  writeFiles(cwd, { 'defaults.yaml': 'app: {host: localhost, max_conns: 10}' });
  await waitForFile(out, (text) => text === 'localhost 10 two');
  const log = '/app/host\n/app/password\n/app/other\n/app/host\n';
  await waitForFile(join(cwd, 'log'), (text) => text === log);
});

test('a one-shot run renders from all layers or from none', async () => {
  const { out, run } = project(TEMPLATE);
  const layers = (command: string) => backends('file=defaults.yaml', `command=${command}`, 'env');
  const failed = await run(['--onetime', ...layers('echo denied >&2; exit 1')]);
  expect([failed.code, existsSync(out)]).toEqual([1, false]);
  expect(failed.stderr).toContain('layer 2 (command): command (echo): exit 1: denied');
  const rendered = await run(['render', out, ...layers("echo 'app: {password: x}'")], {
    APP_MAX_CONNS: '50',
  });
  expect(rendered).toMatchObject({ code: 0, stdout: 'localhost 50 x' });
});

describe('a missing key', () => {
  test('ends a daemon that reads only the environment, before its command starts', async () => {
    const { cwd } = project('{{getv "/app/db/url"}}', 'mode = "0600"');
    const { code, stderr } = await runConfetd(['env', '--confdir', cwd, '--', 'touch', 'started'], { cwd });
    expect([code, existsSync(join(cwd, 'started'))]).toEqual([1, false]);
    expect(stderr).toContain('set the environment variable APP_DB_URL');
  });

  test('names a variable that works, also with layers and an underscore in the key', async () => {
    const { out, run } = project('{{getv "/app/pool_size"}}');
    const args = ['--onetime', ...backends('file=defaults.yaml', 'env')];
    expect((await run(args)).stderr).toContain('set the environment variable APP_POOL_SIZE');
    await run(args, { APP_POOL_SIZE: '5' });
    expect(readFileSync(out, 'utf8')).toBe('5');
    await run(['env', '--onetime'], { APP_POOL_SIZE: '6' });
    expect(readFileSync(out, 'utf8')).toBe('6');
  });

  test('names no variable that a sensitive file has made from a value', async () => {
    const { run } = project('{{getv (printf "/app/%s" (getv "/app/password"))}}', 'mode = "0600"');
    const { code, stderr } = await run(['env', '--onetime'], { APP_PASSWORD: 'hunter2' });
    expect(code).toBe(1);
    expect(stderr).not.toMatch(/hunter2/i);
  });
});
