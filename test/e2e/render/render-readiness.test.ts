import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  claimPort,
  Daemon,
  eventually,
  scratch,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';

async function get(url: string): Promise<[number, string]> {
  const response = await fetch(url);
  return [response.status, await response.text()];
}

function createConfdir(): string {
  const directory = scratch();
  const resource = (name: string, more = '') =>
    `[template]\nsrc = "${name}.tmpl"\ndest = "${directory}/${name}.out"\n${more}`;
  writeFiles(directory, {
    'templates/a.tmpl': '{{getv "/a" "none"}}\n',
    'templates/b.tmpl': '{{getv "/b" "good"}}\n',
    'conf.d/a.toml': resource('a'),
    'conf.d/b.toml': resource('b', 'check_cmd = "grep -q good {{.src}}"\n'),
  });
  return directory;
}

test('/readyz/render and /metrics reflect the state of the files, while /readyz reflects only the member', async () => {
  const directory = createConfdir();
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  await eventually(async () => expect(await get(`${daemon.url}/readyz/render`)).toEqual([200, 'ok\n']));
  await daemon.confetctl('put', '--wait', '--check=false', '/b', 'bad');
  const [code, body] = await get(`${daemon.url}/readyz/render`);
  expect([code, body]).toEqual([503, expect.stringContaining(`${directory}/b.out\tfailed\tCheckFailed`)]);
  expect(body.trimEnd().split('\n').length).toBe(1);
  expect(await get(`${daemon.url}/readyz`)).toEqual([200, 'ok\n']);
  expect(await get(`${daemon.url}/readyz/render?dest=${directory}/a.out`)).toEqual([200, 'ok\n']);
  expect((await get(`${daemon.url}/readyz/render?verbose`))[1]).toContain(`${directory}/a.out\tup_to_date\n`);
  const [, metrics] = await get(`${daemon.url}/metrics`);
  const b = `{reason="CheckFailed",severity="warning",subject="${directory}/b.out"}`;
  expect(metrics).toMatch(/^confetd_render_resource_failures_total\{resource="b",dest="[^"]*"\} [1-9]/m);
  expect(metrics).toContain(`confetd_problem${b} 1\n`);
  expect(metrics).toMatch(/^confetd_render_command_duration_seconds_count\{command="check"\} [2-9]/m);
  expect(metrics).toMatch(/^# TYPE confetd_render_duration_seconds histogram$/m);
  await daemon.confetctl('put', '--wait', '/b', 'good again');
  expect(await get(`${daemon.url}/readyz/render`)).toEqual([200, 'ok\n']);
  await daemon.stop();
});

test('a paused file is ready for as long as its keys give the text that it has', async () => {
  const directory = createConfdir();
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  const ready = async () => (await get(`${daemon.url}/readyz/render`))[0];
  await daemon.confetctl('put', '--wait', '/b', 'good');
  await daemon.confetctl('pause', `${directory}/b.out`);
  await eventually(async () =>
    expect((await get(`${daemon.url}/readyz/render?verbose`))[1]).toContain('Paused'),
  );
  expect(await ready()).toBe(200);
  await daemon.confetctl('put', '--wait', '/b', 'good too');
  expect(await ready()).toBe(503);
  await daemon.confetctl('put', '--wait', '/b', 'good');
  expect(await ready()).toBe(200);
  await daemon.stop();
});

test('a daemon without a member serves /readyz/render too, but one with --no-render does not', async () => {
  const directory = createConfdir();
  const url = `http://127.0.0.1:${await claimPort()}`;
  const daemon = spawnConfetd(
    ['--confdir', directory, '--backend', 'env', '--listen-client-urls', url, '--advertise-client-urls', url],
    { cwd: directory },
  );
  await waitForFile(join(directory, 'a.out'), (text) => text === 'none\n', { what: () => daemon.output });
  await eventually(async () => expect(await get(`${url}/readyz/render`)).toEqual([200, 'ok\n']));
  await daemon.end('SIGTERM');
  const store = await Daemon.start({ args: ['--no-render'] });
  expect((await get(`${store.url}/readyz/render`))[0]).toBe(404);
  await store.stop();
});
