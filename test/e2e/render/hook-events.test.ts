import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { Daemon, eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';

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
  const events = (file = 'log') =>
    readFileSync(join(cwd, file), 'utf8')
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

test('hooks get the author, time and message of each change, also from their backlogs after a restart', async () => {
  const posted: Record<string, unknown[]> = { '/each': [], '/batch': [] };
  const server = createServer((request, response) => {
    void json(request).then((body) => {
      posted[request.url ?? '']?.push(...[body].flat());
      return response.end();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { cwd, daemon, events } = await start('/app');
  const targets = [
    `command = "cat >> ${cwd}/batch"\nbatch = true`,
    `command = 'echo "$CONFETD_AUTHOR|$CONFETD_TIME|$(printenv CONFETD_MESSAGE || echo unset)" >> ${cwd}/variables'`,
    `url = "${url}/each"`,
    `url = "${url}/batch"\nbatch = true`,
  ];
  writeFiles(cwd, { 'conf.d/i.toml': targets.map((one) => `[[hook]]\nkeys = ["/app"]\n${one}\n`).join('') });
  const hooks = ['h#1', 'i#1', 'i#2', 'i#3', 'i#4'];
  const messages = ['first', '$(id) "é"\nsecond line', undefined];
  await daemon.confetctl('wait', '--local');
  await daemon.confetctl('put', '--wait', `--message=${messages[0]}`, '/app/a', '1');
  for (const hook of hooks) await daemon.confetctl('pause', hook);
  await daemon.confetctl('del', `--message=${messages[1]}`, '/app/a');
  await daemon.confetctl('put', '/app/b', '2');
  await daemon.stop();
  await daemon.restart();
  for (const hook of hooks) await daemon.confetctl('resume', hook);
  expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });

  const history = (await daemon.confetctl('history', '--prefix', '/app', '-w', 'json')).stdout;
  const times = [...history.matchAll(/"time": ?"([^"]+)"/g)].map(([, time]) => time).reverse();
  expect(times).toHaveLength(3);
  const author = `account ${userInfo().username}`;
  const origins = times.map((time, index) => ({ author, time, message: messages[index] }));
  for (const received of [events(), events('batch'), ...Object.values(posted)])
    expect(
      (received as typeof origins).map(({ author, time, message }) => ({ author, time, message })),
    ).toEqual(origins);
  expect(readFileSync(join(cwd, 'variables'), 'utf8')).toBe(
    origins.map(({ time, message = 'unset' }) => `${author}|${time}|${message}\n`).join(''),
  );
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
  expect((await daemon.confetctl('status', '--local')).stdout).toContain('because it was blocked');

  writeFiles(cwd, { 'keys.yaml': '' });
  await blocked('(1 missing)');
  expect((await daemon.confetctl('accept', 'h#1')).stdout).toContain('resumes with a gap');
  expect((await daemon.confetctl('wait', '--local')).code).toBe(0);
  expect(events().slice(2)).toMatchObject([{ type: 'delete', key: '/app/d' }]);
  expect((await daemon.confetctl('status', '--local')).stdout).not.toContain('may have missed');
});
