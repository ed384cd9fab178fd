import {
  copyFileSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { BUILD_TIMEOUT_MS, testedExecutable } from '../../support/builds.ts';
import { Child, run } from '../../support/child.ts';
import { Daemon, eventually, scratch, withArguments, writeFiles } from '../../support/daemon.ts';
import { type CommandLine, NPM_CONFETD } from '../../support/programs.ts';

let executable: string;
beforeAll(async () => {
  executable = await testedExecutable();
}, BUILD_TIMEOUT_MS);

async function start(program: CommandLine, cwd: string, ...args: string[]): Promise<Daemon> {
  const daemon = await Daemon.start({ program, cwd, args });
  onTestFinished(async () => {
    await daemon.kill();
  });
  return daemon;
}

async function output(program: CommandLine, args: readonly string[], cwd = scratch()): Promise<string> {
  const { code, stdout, stderr } = await run(...withArguments(program, args), { cwd });
  expect([code, stderr]).toEqual([0, '']);
  return stdout;
}

test('it is the client as `confetd ctl`, and by the names confetctl and etcdctl', async () => {
  const bin = scratch();
  const { endpoint } = await start([executable], scratch(), '--no-render');
  await output([executable, 'ctl'], ['--endpoints', endpoint, 'put', 'a', '1']);
  for (const name of ['confetctl', 'etcdctl']) {
    symlinkSync(executable, join(bin, name));
    expect(await output([join(bin, name)], ['--endpoints', endpoint, 'get', 'a'])).toBe('a\n1\n');
    // A shell passes the name as it was typed.
    const typed = await run('/bin/sh', ['-c', `${name} --endpoints ${endpoint} get a`], {
      env: { PATH: bin },
    });
    expect(typed).toMatchObject({ code: 0, stdout: 'a\n1\n' });
  }
});

test("NODE_OPTIONS, which is meant for a container's own program, has no effect on it and reaches that program", async () => {
  const cwd = scratch();
  writeFiles(cwd, { 'conf.d/a.toml': '[template]\nsrc = "a"\ndest = "a"\n', 'templates/a': 'a' });
  const NODE_OPTIONS = '--require /missing.cjs';
  const args = ['env', '--onetime', '--confdir', '.', '--', 'printenv', 'NODE_OPTIONS'];
  expect(await run(executable, args, { cwd, env: { NODE_OPTIONS } })).toMatchObject({
    code: 0,
    stdout: `${NODE_OPTIONS}\n`,
  });
});

test('it loads no package from the disk, even if one is beside it or in NODE_PATH', async () => {
  const cwd = scratch();
  const file = join(cwd, 'confetd');
  copyFileSync(executable, file);
  const { dependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
  for (const name of Object.keys(dependencies))
    writeFiles(cwd, {
      [`node_modules/${name}/index.js`]: `require('fs').writeFileSync('${cwd}/loaded', '')`,
    });
  writeFiles(cwd, { 'conf.d/a.toml': '[template]\nsrc = "a.hbs"\ndest = "a"\n', 'templates/a.hbs': 'a' });
  const env = { NODE_PATH: join(cwd, 'node_modules') };
  const daemon = await Daemon.start({ program: [file], cwd, env, args: ['--confdir', '.'] });
  onTestFinished(async () => {
    await daemon.kill();
  });
  expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
  expect(readdirSync(cwd)).not.toContain('loaded');
});

test('it has the page and the recipes of the npm package', async () => {
  const { url } = await start([executable], scratch(), '--no-render');
  for (const name of ['page.js', 'page.css'])
    expect(await (await fetch(`${url}/ui/${name}`)).text()).toBe(readFileSync(`dist/ui/${name}`, 'utf8'));
  const recipes = await output([executable], ['ctl', 'service', 'list']);
  expect(recipes).toContain('haproxy');
  expect(recipes).toBe(await output(NPM_CONFETD, ['ctl', 'service', 'list']));
});

test('`init` writes the files of the npm package, and its next steps work', async () => {
  const [own, npm] = [scratch(), scratch()];
  const steps = await output([executable], ['init', 'env', '.'], own);
  await output(NPM_CONFETD, ['init', 'env', '.'], npm);
  expect(readdirSync(own, { recursive: true })).toEqual(readdirSync(npm, { recursive: true }));
  const commands =
    steps
      .slice(steps.indexOf('Render'))
      .match(/^ {2}.*\n/gm)
      ?.join('') ?? '';
  expect(commands).toContain(executable);
  expect(await run('/bin/sh', ['-ec', commands], { cwd: own })).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('port = 9000'),
  });
});

test('`--demo` says where to get samples', async () => {
  expect(await run(executable, ['--demo'], { cwd: scratch() })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('confetd init nginx'),
  });
});

test('three members form a cluster with TLS', async () => {
  const cwd = scratch();
  // Loopback addresses on which the default ports are free.
  const network = `127.251.${process.pid % 250}`;
  const hosts = ['a', 'b', 'c'];
  await run(
    executable,
    ['ctl', 'certs', 'init', ...hosts.map((name, at) => `${name}=${network}.${at + 2}`)],
    { cwd },
  );
  const members = hosts.map(
    (name) => new Child(executable, ['--config-file', `certs/${name}/confetd.yml`], { cwd }),
  );
  onTestFinished(async () => {
    await Promise.all(members.map((member) => member.end('SIGKILL')));
  });
  const ask = (member: number, words: string) =>
    run(
      '/bin/sh',
      [
        '-ec',
        `. certs/admin/env; ETCDCTL_ENDPOINTS=https://${network}.${member + 2}:2379 "$0" ctl ${words}`,
        executable,
      ],
      { cwd },
    );
  await eventually(async () => expect(await ask(0, 'put a 1')).toMatchObject({ code: 0 }), {
    timeoutMs: 60_000,
    what: () => members.map((member) => member.output).join('\n'),
  });
  for (const member of [1, 2])
    await eventually(async () => expect(await ask(member, 'get a')).toMatchObject({ stdout: 'a\n1\n' }));
});

test('a data directory moves from the npm package to the executable and back, also after a crash', async () => {
  const cwd = scratch();
  writeFiles(cwd, {
    'conf.d/a.toml': '[template]\nsrc = "a.hbs"\ndest = "a.out"\nreload_cmd = "echo >>reloads"\n',
    'templates/a.hbs': '{{#each (gets "/*")}}{{value}} {{/each}}',
  });
  const programs: readonly CommandLine[] = [
    NPM_CONFETD,
    [executable],
    NPM_CONFETD,
    [executable],
    NPM_CONFETD,
  ];
  let expected = '';
  for (const [at, program] of programs.entries()) {
    const daemon = await start(program, cwd, '--confdir', '.');
    expect(await daemon.confetctl('put', '--wait', `/${at}`, `${at}`)).toMatchObject({ code: 0 });
    expected += `${at} `;
    expect(readFileSync(join(cwd, 'a.out'), 'utf8')).toBe(expected);
    await (at < 2 ? daemon.stop() : daemon.kill());
  }
});

test.each(['replaced', 'deleted'])(
  'a daemon whose file is %s still loads its code, threads and helpers',
  async (how) => {
    const cwd = scratch();
    const file = join(cwd, 'confetd');
    copyFileSync(executable, file);
    writeFiles(cwd, {
      'conf.d/a.toml': '[template]\nsrc = "a.tmpl"\ndest = "a.out"\n',
      'templates/a.tmpl': 'a',
    });
    const daemon = await start([file], cwd, '--confdir', '.');
    await daemon.confetctl('wait', '--local');
    writeFileSync(`${file}.new`, '#!/bin/sh\nexit 1\n', { mode: 0o755 });
    if (how === 'replaced') renameSync(`${file}.new`, file);
    else rmSync(file);

    // Handlebars and YAML are loaded on first use.
    writeFiles(cwd, { 'templates/b.hbs': '{{toYAML (getv "/b" "none")}}' });
    writeFiles(cwd, {
      'conf.d/b.toml': '[template]\nsrc = "b.hbs"\ndest = "b.out"\ncheck_cmd = "! grep bad {{.src}}"\n',
    });
    await eventually(() => expect(readFileSync(join(cwd, 'b.out'), 'utf8')).toContain('none'), {
      what: () => daemon.process.output,
    });
    // A preview has a thread, and its check a helper process, without which root skips the check.
    const { code, stdout } = await daemon.confetctl('put', '--check', '/b', 'bad');
    expect([code, stdout]).toEqual([1, expect.stringContaining('check FAILED')]);
    // Hashes and snapshots have threads, too.
    expect(await daemon.confetctl('user', 'add', 'a:secret')).toMatchObject({ code: 0 });
    expect(await daemon.confetctl('snapshot', 'save', join(cwd, 'snapshot'))).toMatchObject({ code: 0 });
    expect((await fetch(`${daemon.url}/ui/page.js`)).status).toBe(200);
    expect(await daemon.stop()).toEqual({ code: 0, signal: null });
  },
);
