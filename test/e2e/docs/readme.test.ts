import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Child, type Result, run } from '../../support/child.js';
import {
  claimPort,
  Daemon,
  eventually,
  runConfetd,
  scratch,
  waitForFile,
  writeFiles,
} from '../../support/daemon.js';
import { peer, peers } from '../../support/peers.js';
import { CONFETCTL, CONFETD, type CommandLine, inShell } from '../../support/programs.js';
import { fencesOf } from './resource-page.js';

const ROOT = resolve(import.meta.dirname, '../../..');
const page = readFileSync(join(ROOT, 'README.md'), 'utf8');
const fences = fencesOf(page);

/** Returns the only code block that contains this text. */
function block(what: string): string {
  const [found, ...more] = fences.filter(({ text }) => text.includes(what));
  if (found === undefined || more.length > 0) throw new Error(`not in one block of README.md: ${what}`);
  return found.text;
}

/** Creates shell scripts in a new directory, and returns a PATH that starts with it. */
function programs(directory: string, scripts: Readonly<Record<string, string>>): string {
  const bin = join(directory, 'bin');
  for (const [name, script] of Object.entries(scripts)) {
    writeFiles(bin, { [name]: `#!/bin/sh\n${script}\n` });
    chmodSync(join(bin, name), 0o755);
  }
  return `${bin}:/usr/sbin:/sbin:${process.env.PATH}`;
}

const exec = (program: CommandLine): string => `exec ${inShell(program)} "$@"`;

test('the page is short and has no broken links', () => {
  expect(page.split('\n').length).toBeLessThanOrEqual(120);
  for (const [, path = ''] of page.matchAll(/(?:\]\(|src(?:set)?=")(?!http)([^)#"]+)/g))
    expect([path, existsSync(join(ROOT, path))]).toEqual([path, true]);
});

test('README.zh-CN.md has the same examples, commands and links', () => {
  const translation = readFileSync(join(ROOT, 'README.zh-CN.md'), 'utf8');
  const withoutComments = (markdown: string): string => markdown.replace(/ +# .*$/gm, '');
  const examples = (markdown: string) =>
    fencesOf(withoutComments(markdown)).map(({ language, info, text }) => ({ language, info, text }));
  expect(examples(translation)).toEqual(examples(page));
  // The translation may order its sentences differently.
  const named = (markdown: string): readonly string[] =>
    (
      markdown
        .replace(/^```[\s\S]*?^```$/gm, '')
        .match(/`[^`]+`|\]\([^)]+\)|https?:[^ )]+|src(set)?="[^"]+"/g) ?? []
    )
      .filter((item) => !item.startsWith('](README'))
      .sort();
  expect(named(translation)).toEqual(named(page));
});

test('the setup commands come first, and match package.json', () => {
  const { scripts, engines } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const commands = (fences[0]?.text ?? '').split('\n').map((line) => line.replace(/\s*#.*/, ''));
  expect(commands).toEqual(['npm ci && npm start', 'npm ci && npm test', '']);
  expect(scripts).toMatchObject({ start: expect.any(String), test: expect.any(String) });
  // The Node.js version on the page must satisfy `engines`.
  const number = (version: string): number => {
    const [major = 0, minor = 0] = version.split('.').map(Number);
    return major * 1_000 + minor;
  };
  const required = /Node\.js ([\d.]+) or newer/.exec(page)?.[1] ?? '';
  expect(number(required)).toBeGreaterThanOrEqual(number(engines.node.replace('>=', '')));
});

test('every block is used by a test of this file', () => {
  const used = [
    'npm ci',
    'confetctl register',
    'curl',
    '[template]',
    'events {}',
    '--data-dir',
    '--onetime',
    '[[hook]]',
    'certs init',
  ].map(block);
  expect(new Set(used)).toEqual(new Set(fences.map(({ text }) => text)));
});

describe.skipIf(!peers('nginx', 'haproxy'))('with a real nginx and HAProxy', () => {
  let directory: string;
  let daemon: Daemon;
  let ports: Record<string, string>;
  let env: Readonly<Record<string, string>>;

  /** Substitutes free ports for the fixed ones of the samples, which may be in use. */
  const here = (text: string): string =>
    Object.entries(ports).reduce((all, [port, free]) => all.replaceAll(port, free), text);
  const shell = (commands: string): Promise<Result> =>
    run('/bin/sh', ['-ec', here(commands)], { cwd: directory, env });

  beforeAll(async () => {
    directory = scratch();
    for (const name of ['conf.d', 'templates'])
      cpSync(join(ROOT, name), join(directory, name), { recursive: true });
    ports = {};
    for (const port of ['8080', '8081', '8001', '8002']) ports[port] = `${await claimPort()}`;
    for (const name of ['nginx.conf.tmpl', 'haproxy.cfg.hbs'])
      writeFiles(directory, {
        [`templates/${name}`]: here(readFileSync(join(directory, 'templates', name), 'utf8')),
      });
    daemon = await Daemon.start({ cwd: directory, args: ['--demo', '--confdir', '.'] });
    ports = { ...ports, '2379': `${daemon.clientPort}` };
    env = {
      PATH: programs(directory, { npx: `shift; ${exec(CONFETCTL)}` }),
      ETCDCTL_ENDPOINTS: daemon.endpoint,
    };
    await eventually(() =>
      ['nginx.conf', 'haproxy.cfg'].map((name) => readFileSync(join(directory, 'out', name))),
    );
  });
  afterAll(async () => {
    await shell('kill $(cat out/haproxy.pid)');
    await daemon?.stop();
  });

  test('the commands in "Try it" work as documented', async () => {
    // Behaves like an interactive shell: it has job control and reads one command at a time.
    const terminal = new Child('/bin/bash', ['-m'], { cwd: directory, env, open: true });
    const type = (text: string): void => terminal.write(here(text));
    const shown = { what: () => terminal.output };
    const responses = async (): Promise<string> => (await shell(block('curl'))).stdout;
    type(block('confetctl register'));
    // Either server may be the first.
    await eventually(async () => expect(['a\nb\n', 'b\na\n']).toContain(await responses()), shown);
    expect(terminal.output).not.toContain('emerg');
    type(`${/`(kill [^`]+)`/.exec(page)?.[1]}\n`);
    await eventually(async () => expect(await responses()).toBe('a\na\n'), shown);
    for (const name of ['nginx.conf', 'haproxy.cfg'])
      await waitForFile(join(directory, 'out', name), (text) => !text.includes(here('127.0.0.1:8002')));
    await eventually(async () =>
      expect((await shell('npx confetctl render status')).stdout).toMatch(
        /^up to date +out\/nginx\.conf +rev \d+, loaded by nginx$/m,
      ),
    );
    type('kill %1; wait; exit\n');
    await terminal.exited;
    const stop = /`(nginx [^`]* -s stop)`/.exec(page)?.[1] ?? '';
    expect((await shell(stop)).code).toBe(0);
  });

  test('the samples document how to start each service, which is reloaded from then on', async () => {
    for (const name of ['nginx', 'haproxy']) {
      const start = /started with: (.+)/.exec(
        readFileSync(join(directory, `conf.d/${name}.toml`), 'utf8'),
      )?.[1];
      expect((await shell(start ?? 'false')).code).toBe(0);
    }
    expect((await shell('npx confetctl put --wait /services/health/a 127.0.0.1:2379')).code).toBe(0);
    // HAProxy forwards the path unchanged, and confetd serves /health.
    const urls = ['http://127.0.0.1:8080/health/health', 'http://127.0.0.1:8081/health/'];
    await eventually(async () => {
      const [nginx, haproxy] = await Promise.all(urls.map((url) => fetch(here(url))));
      expect(await nginx?.text()).toBe('{"health":"true"}');
      // The 404 comes from confetd. Without the server, HAProxy would return 503.
      expect(haproxy?.status).toBe(404);
    });
    const { stdout } = await daemon.confetctl('render', 'status', '-w', 'json');
    const { resources } = JSON.parse(stdout);
    expect(
      resources.map(({ reload: { ok, at } }: { reload: { ok: boolean; at: string } }) => ok && at !== ''),
    ).toEqual([true, true]);
    expect(readFileSync(join(directory, 'out/changes.log'), 'utf8')).toContain('"/services/health/a"');
    expect((await shell('nginx -p out -c nginx.conf -s stop')).code).toBe(0);
  });

  test('the example of "Your own files" passes its own check, and its nginx is reloaded', async () => {
    const host = scratch();
    const port = await claimPort();
    mkdirSync(join(host, 'etc/nginx'), { recursive: true });
    const dest = join(host, 'etc/nginx/nginx.conf');
    for (const { language, info, text } of fences.filter(({ info }) => info !== '')) {
      expect([language, dirname(info)]).toEqual(
        info.endsWith('.toml') ? ['toml', 'conf.d'] : ['hbs', 'templates'],
      );
      writeFiles(host, {
        [info]: text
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
    const PATH = programs(host, {
      nginx: `case "$*" in *-c*) ;; *) set -- -c ${dest} "$@";; esac; exec /usr/sbin/nginx -p ${host} -g '${global}' "$@"`,
    });
    const own = await Daemon.start({ cwd: host, args: ['--confdir', host], env: { PATH } });
    await eventually(() => expect(readFileSync(dest, 'utf8')).toContain(`listen 127.0.0.1:${port}`), {
      what: () => own.process.output,
    });
    expect((await run(join(host, 'bin/nginx'), [])).code).toBe(0);
    const { code, stderr } = await own.confetctl('put', '--wait', '/services/store/a', own.endpoint);
    expect([code, stderr]).toEqual([0, '']);
    await eventually(async () => {
      const response = await fetch(`http://127.0.0.1:${port}/store/health`);
      expect(await response.text()).toBe('{"health":"true"}');
    });
    expect((await run(join(host, 'bin/nginx'), ['-s', 'stop'])).code).toBe(0);
    await own.stop();
  });
});

test('both documented ways to run confetd work', async () => {
  const [own = '', remote = ''] = block('--data-dir').trim().split('\n');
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
  const flags = words(remote).map((word) => word.replace('http://10.0.0.1:2379', store.url));
  const { code } = await runConfetd(['--onetime', ...flags, '--confdir', directory], { cwd: other });
  expect(code).toBe(0);
  expect(readFileSync(join(other, 'a.out'), 'utf8')).toBe('from the store\n');
  await store.stop();
});

test('the one-shot renders the example of "Your own files" from the environment, and then runs nginx', async () => {
  const directory = scratch();
  writeFiles(directory, {
    'conf.d/nginx.toml': block('[template]').replace('/etc/nginx/', '').replace('service = "nginx"', ''),
    'templates/nginx.conf.hbs': block('events {}'),
  });
  const PATH = programs(directory, { confetd: exec(CONFETD), nginx: 'cat nginx.conf' });
  const env = { PATH, CONFD_CONFDIR: directory };
  expect(await run('/bin/sh', ['-ec', block('--onetime')], { cwd: directory, env })).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/upstream web {\s+server 10.0.0.7:80;/),
  });
});

test('the hook runs its command for a changed key', async () => {
  const directory = scratch();
  writeFiles(directory, { 'conf.d/notify.toml': block('[[hook]]') });
  const env = { PATH: programs(directory, { logger: `echo "$1" >> ${directory}/syslog` }) };
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', '.'], env });
  // A key that was written before the hook started doesn't trigger it.
  let port = 80;
  await eventually(async () => {
    await daemon.confetctl('put', '/services/web/a', `10.0.0.7:${port++}`);
    expect(readFileSync(join(directory, 'syslog'), 'utf8')).toContain('changed: /services/web/a\n');
  });
  await daemon.stop();
});

test('three hosts with certificates form a cluster, which etcdctl and curl can use, too', async () => {
  const directory = scratch();
  const env = {
    PATH: programs(directory, {
      npx: `program=$1; shift; [ $program = confetd ] || ${exec(CONFETCTL)}; ${exec(CONFETD)}`,
    }),
  };
  // Use other loopback addresses, on which the default ports are free.
  const network = `127.${1 + Math.floor(Math.random() * 250)}.${Math.floor(Math.random() * 250)}.`;
  const lines = block('certs init').replaceAll('127.0.0.', network).trim().split('\n');
  const [init = '', start = '', check = ''] = lines;
  expect((await run('/bin/sh', ['-ec', init], { cwd: directory, env })).code).toBe(0);
  const [, command = ''] = /do (npx .*) & done$/.exec(start) ?? [];
  const members = ['a', 'b', 'c'].map(
    (host) => new Child('/bin/sh', ['-c', `host=${host}; exec ${command}`], { cwd: directory, env }),
  );
  const shell = (commands: string): Promise<Result> =>
    run('/bin/sh', ['-ec', `. certs/admin/env; ${commands}`], { cwd: directory, env });
  await eventually(
    async () => {
      const { code, stdout } = await shell(check);
      expect([code, stdout.match(/ is healthy/g)?.length]).toEqual([0, 3]);
    },
    { timeoutMs: 60_000, what: () => members.map(({ output }) => output).join('\n') },
  );
  const etcdctl = peer('etcdctl');
  if (etcdctl !== undefined) expect((await shell(`${etcdctl} put /a b`)).stdout).toBe('OK\n');
  else expect((await shell('npx confetctl put /a b')).stdout).toBe('OK\n');
  const curl = 'curl -sS --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY';
  expect((await shell(`${curl} https://${network}3:2379/v2/keys/a`)).stdout).toContain('"value":"b"');
  expect((await shell(`curl -sS --cacert $ETCDCTL_CACERT https://${network}3:2379/health`)).stdout).toBe('');
}, 90_000);
