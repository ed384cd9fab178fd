import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Daemon, eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.js';

/** A member with a hook that logs its input. */
async function start(keys: string, ...args: readonly string[]) {
  const cwd = scratch();
  writeFiles(cwd, {
    'conf.d/h.toml': `[[hook]]\nkeys = ["${keys}"]\ncommand = "cat >> ${cwd}/log"\n`,
    'templates/.keep': '',
    'keys.yaml': 'app: {a: one, b: two}',
    log: '',
  });
  const daemon = await Daemon.start({ cwd, args: ['--confdir', cwd, ...args] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  await waitForFile(join(daemon.dataDir, 'render/hooks.json'), (text) => text.includes('checkpoint'));
  const events = () =>
    readFileSync(join(cwd, 'log'), 'utf8')
      .split('\n')
      .filter(Boolean)
      .map((line): unknown => JSON.parse(line));
  return { cwd, daemon, events };
}

test('a hook with a pattern is told what has happened to its keys, and of nothing else', async () => {
  const { daemon, events } = await start('/sites/*/cert');
  const put = (key: string, value: string) => daemon.confetctl('put', '--wait', key, value);
  expect((await put('/sites/a/cert', '1')).stdout).toContain('hook h#1  ran');
  expect(await put('/sites/a/cert', '1')).toMatchObject({
    code: 0,
    stdout: expect.not.stringContaining('ran'),
    stderr: '',
  });
  expect((await put('/sites/a/name', '1')).stderr).toContain('reads "/sites/a/name"');
  await daemon.confetctl('del', '--wait', '/sites/a/cert');
  await daemon.confetctl('set', '/sites/b/cert', '2', '--ttl', '1');
  await eventually(async () =>
    expect(events()).toMatchObject([
      { change: 'created', value: '1' },
      { change: 'deleted', previous: '1' },
      { change: 'created', value: '2' },
      { change: 'expired', previous: '2' },
    ]),
  );
  expect((await daemon.confetctl('why', '--local', 'h#1')).stdout).toContain('/sites/*/cert');
});

test('a truncated file blocks a hook, also after a restart, until it has a key again', async () => {
  const { cwd, daemon, events } = await start('/app', '--backend', 'file=keys.yaml', '--backend', 'embedded');
  const blocked = (text: string) =>
    eventually(async () =>
      expect(await daemon.confetctl('wait', '--local')).toMatchObject({
        code: 1,
        stderr: expect.stringContaining(text),
      }),
    );
  writeFiles(cwd, { 'keys.yaml': '' });
  await blocked('(2 missing)');
  await daemon.stop();
  await daemon.restart();
  await blocked('(2 missing)');
  expect((await daemon.confetctl('put', '--wait', '/app/c', 'three')).code).toBe(1);
  expect((await daemon.confetctl('put', '--wait', '/other', 'x')).code).toBe(0);
  expect(events()).toEqual([]);
  writeFiles(cwd, { 'keys.yaml': 'app: {d: four}' });
  await eventually(() => expect(events()).toMatchObject([{ key: '/app/c' }, { key: '/app/d' }]));
  expect((await daemon.confetctl('wait', '--local')).code).toBe(0);
  expect((await daemon.confetctl('status', '--local')).stdout).toContain('CONFETD_GAP=blocked');

  writeFiles(cwd, { 'keys.yaml': '' });
  await blocked('(1 missing)');
  expect((await daemon.confetctl('accept', 'h#1')).stdout).toContain('resumes with a gap');
  expect((await daemon.confetctl('wait', '--local')).code).toBe(0);
  expect(events().slice(2)).toMatchObject([{ type: 'delete', key: '/app/d' }]);
});
