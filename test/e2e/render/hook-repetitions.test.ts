import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Daemon, directoryWith, eventually, waitForFile, writeFiles } from '../../support/daemon.ts';

async function start(files: Readonly<Record<string, string>>, ...args: readonly string[]) {
  const cwd = directoryWith({ ...files, 'templates/.keep': '', log: '' });
  const daemon = await Daemon.start({ cwd, args: ['--confdir', cwd, ...args] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  const ctl = (...words: string[]) => daemon.confetctl(...words);
  const settle = () => eventually(async () => expect((await ctl('wait', '--local')).code).toBe(0));
  await settle();
  return { cwd, daemon, ctl, settle, log: () => readFileSync(join(cwd, 'log'), 'utf8') };
}

test.each(['host', 'cluster'])(
  'with once = "%s", a run that kill -9 interrupts is not repeated',
  async (once) => {
    // The first run lasts as long as the daemon.
    const command = `echo $CONFETD_VALUE >> log; while test $CONFETD_VALUE = 1 && kill -0 $PPID; do sleep 0.1; done`;
    const { cwd, daemon, ctl, settle, log } = await start({
      'conf.d/h.toml': `[[hook]]\nname = "migrate"\nkeys = ["/schema"]\ncommand = '${command}'\nattempts = 1\nonce = "${once}"\n`,
    });
    await ctl('put', '/schema', '1');
    await waitForFile(join(cwd, 'log'), (text) => text === '1\n');
    await daemon.kill();
    await daemon.restart();
    const { code, stderr } = await ctl('put', '--wait', '/schema', '2');
    expect([code, log()]).toEqual([1, '1\n']);
    expect(stderr).toMatch(/migrate: blocked: hook has used up its attempts.* on \/schema of revision/);
    expect(stderr).toMatch(/confetctl retry migrate.*confetctl accept migrate/s);
    expect((await ctl('accept', 'migrate')).stdout).toContain('migrate (skipped /schema');
    await settle();
    expect(log()).toBe('1\n2\n');
  },
);

test('a gap runs no command without a key, and is in the gauge until it is accepted', async () => {
  const { cwd, daemon, ctl, settle } = await start(
    {
      'conf.d/h.toml': `[[hook]]\nkeys = ["/cache"]\ncommand = 'rm -rf "cache/\${CONFETD_KEY#/cache/}"'\n`,
      'keys.yaml': 'cache: {a: one}',
      'cache/a': '',
    },
    '--backend=file=keys.yaml',
  );
  const gauge = async () =>
    (await (await fetch(`${daemon.url}/metrics`)).text()).includes('reason="HookGap"');
  expect(await gauge()).toBe(false);
  await daemon.stop();
  await daemon.restart();
  await settle();
  expect(await ctl('status', '--local')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('on_gap'),
  });
  await eventually(async () => expect(await gauge()).toBe(true));
  expect((await ctl('accept', 'h#1')).stdout).toContain('no longer warns of its gap');
  await eventually(async () => expect(await gauge()).toBe(false));
  expect(existsSync(join(cwd, 'cache/a'))).toBe(true);
});

test('beside a failure, the warning of a gap advises no accept, which would skip a change', async () => {
  const { daemon, ctl, settle } = await start({
    'conf.d/h.toml': '[[hook]]\nkeys = ["/a"]\ncommand = "false"\n',
  });
  await daemon.stop();
  writeFiles(daemon.dataDir, { 'render/hooks.json': 'damaged' });
  await daemon.restart();
  await settle();
  const advice = async () => (await ctl('status', '--local')).stdout.includes('made up for');
  expect(await advice()).toBe(true);
  expect((await ctl('put', '--wait', '/a', 'x')).code).toBe(1);
  expect(await advice()).toBe(false);
  await ctl('accept', 'h#1');
  expect(await advice()).toBe(true);
});

test('a pause from format 1 of hooks.json stays with its hook, which moves and gains a name', async () => {
  const hook = (key: string, more = '') =>
    `[[hook]]\nkeys = ["/${key}"]\ncommand = "echo ${key} >> log"\n${more}`;
  const { cwd, daemon, ctl, settle, log } = await start({ 'conf.d/h.toml': hook('old') });
  await daemon.stop();
  const state = join(daemon.dataDir, 'render');
  const { id: _id, ...record } = JSON.parse(readFileSync(join(state, 'hooks.json'), 'utf8')).hooks[0];
  writeFiles(state, {
    'hooks.json': JSON.stringify({ version: 1, hooks: [record] }),
    pauses: JSON.stringify({ 'h#1': { author: 'alice', at: 1, until: 0 } }),
  });
  writeFiles(cwd, { 'conf.d/h.toml': hook('new') + hook('old', 'name = "named"') });
  await daemon.restart();
  expect(await ctl('put', '--wait', '/old', 'x')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('alice'),
  });
  expect([(await ctl('put', '--wait', '/new', 'x')).code, log()]).toEqual([0, 'new\n']);
  expect((await ctl('resume', 'named')).code).toBe(0);
  await settle();
  expect(log()).toBe('new\nold\n');
});
