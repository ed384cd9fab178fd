import { chmodSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { claimPort, Daemon, eventually, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { CONFETD } from '../../support/programs.ts';
import { expectShown } from '../../support/shown-output.ts';
import { exec, pathWith } from '../docs/terminal.ts';
import { Page } from '../operations/lan.ts';
import { Reader } from './reader.ts';

const page = new Page('how-to/nginx.md');
const SECTION = 'Manage all of nginx.conf';

test('the preview shows the change and writes nothing, and the next step installs both files', async () => {
  const etc = scratch();
  // As in /etc. A file that others can't read is sensitive, so its diff isn't shown.
  chmodSync(etc, 0o755);
  writeFiles(etc, { 'nginx/nginx.conf': '# original\n' });
  const reader = await Reader.open(`nginx: ${SECTION}`, [], { '/etc/': `${etc}/` });
  expect(await reader.follow('preview')).toMatch(/-# original.*\+ +server 127.0.0.1:8001;/s);
  expect(readFileSync(join(etc, 'nginx/nginx.conf'), 'utf8')).toBe('# original\n');

  await reader.follow('install');
  expect(readdirSync(join(etc, 'confetd'), { recursive: true, encoding: 'utf8' }).sort()).toEqual([
    'conf.d',
    'conf.d/nginx.toml',
    'templates',
    'templates/nginx.conf.hbs',
  ]);

  // Without a key, the original stays.
  const daemon = await reader.startDaemon(['--confdir', join(etc, 'confetd')]);
  await expect.poll(async () => (await daemon.confetctl('status', '--local')).stdout).toMatch(/^BLOCKED /m);
  expect(readFileSync(join(etc, 'nginx/nginx.conf'), 'utf8')).toBe('# original\n');
});

test.skipIf(!peers('nginx'))('the example passes its own check, and its nginx is reloaded', async () => {
  const host = scratch();
  const port = await claimPort();
  mkdirSync(join(host, 'etc/nginx'), { recursive: true });
  const dest = join(host, 'etc/nginx/nginx.conf');
  for (const name of ['templates/nginx.conf.hbs', 'conf.d/nginx.toml']) {
    writeFiles(host, {
      [name]: page
        .block(name)
        .replace('/etc/nginx/nginx.conf', dest)
        .replace('listen 80;', `listen 127.0.0.1:${port};`)
        .replace(
          'service = "nginx"',
          `service = { name = "nginx", config = "${dest}", pid_file = "${host}/nginx.pid" }`,
        ),
    });
  }
  // Wraps the system's nginx so that it uses the test's directory and configuration file.
  const global = `pid ${host}/nginx.pid; error_log ${host}/error.log;`;
  const PATH = pathWith({
    nginx: `case "$*" in *-c*) ;; *) set -- -c ${dest} "$@";; esac; exec /usr/sbin/nginx -p ${host} -g '${global}' "$@"`,
  });
  const own = await Daemon.start({ cwd: host, args: ['--confdir', host], env: { PATH } });
  await eventually(() => expect(readFileSync(dest, 'utf8')).toContain(`listen 127.0.0.1:${port}`), {
    what: () => own.process.output,
  });
  expect((await run('nginx', [], { env: { PATH } })).code).toBe(0);
  const { code, stdout, stderr } = await own.confetctl('put', '--wait', '/services/store/a', own.endpoint);
  expect([code, stderr]).toEqual([0, '']);
  expectShown(stdout.replaceAll(host, ''), page.section(`## ${SECTION}`).outputOf('add'));
  await eventually(async () => {
    const response = await fetch(`http://127.0.0.1:${port}/store/health`);
    expect(await response.text()).toBe('{"health":"true"}');
  });
  expect((await run('nginx', ['-s', 'stop'], { env: { PATH } })).code).toBe(0);
  await own.stop();
});

test('both documented ways to run confetd work', async () => {
  const [own = '', remote = ''] = page.block('daemon').trim().split('\n');
  const directory = scratch();
  writeFiles(directory, {
    'templates/a.tmpl': '{{getv "/a" "none"}}\n',
    'conf.d/a.toml': '[template]\nsrc = "a.tmpl"\ndest = "a.out"\n',
  });
  const words = (line: string): string[] => line.split(' ').slice(1);
  expect(words(own)).toEqual(['--data-dir', '/var/lib/confetd']);
  const store = await Daemon.start({ cwd: directory, args: ['--confdir', '.'] });
  await store.confetctl('put', '/a', 'from the store');
  const other = scratch();
  const flags = words(remote.replace('http://10.0.0.1:2379', store.url));
  const { code, stderr } = await runConfetd(['--onetime', ...flags, '--confdir', directory], { cwd: other });
  expect(code, stderr).toBe(0);
  expect(readFileSync(join(other, 'a.out'), 'utf8')).toBe('from the store\n');
  await store.stop();
});

test('the one-shot renders the example from the environment, and then runs nginx', async () => {
  const directory = scratch();
  writeFiles(directory, {
    'conf.d/nginx.toml': page
      .block('conf.d/nginx.toml')
      .replace('/etc/nginx/', '')
      .replace('service = "nginx"', ''),
    'templates/nginx.conf.hbs': page.block('templates/nginx.conf.hbs'),
  });
  const PATH = pathWith({ confetd: exec(CONFETD), nginx: 'cat nginx.conf' });
  const env = { PATH, CONFD_CONFDIR: directory };
  expect(await run('/bin/sh', ['-ec', page.block('container')], { cwd: directory, env })).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/upstream web {\s+server 10.0.0.7:80;/),
  });
});
