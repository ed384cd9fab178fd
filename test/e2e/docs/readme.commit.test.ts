import { cpSync, existsSync, readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type Result, run } from '../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { peer, peers } from '../../support/peers.ts';
import { NPM_CONFETCTL, NPM_CONFETD } from '../../support/programs.ts';
import { expectShown } from '../../support/shown-output.ts';
import { serve } from '../how-to/nginx-host.ts';
import { Page } from '../operations/lan.ts';
import { fencesOf } from './resource-page.ts';
import { exec, pathWith, Terminal } from './terminal.ts';

const ROOT = resolve(import.meta.dirname, '../../..');
const page = readFileSync(join(ROOT, 'README.md'), 'utf8');
const fences = fencesOf(page);
const readme = new Page('README.md', page);
const block = (label: string): string => readme.block(label);
const SAMPLE_FILES = ['out/nginx.conf', 'out/haproxy.cfg'];

test('the page has no broken links or pictures', () => {
  for (const [, path = ''] of page.matchAll(/(?:\]\(|src(?:set)?=")(?!http)([^)#"]+)/g))
    expect([path, existsSync(join(ROOT, path))]).toEqual([path, true]);
});

test('README.zh-CN.md has the same examples, commands and links', () => {
  const translation = readFileSync(join(ROOT, 'README.zh-CN.md'), 'utf8');
  const examples = (markdown: string) =>
    fencesOf(markdown).map(({ language, info, text }) => ({ language, info, text }));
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
  // `npm start` doesn't return, so the two can't be pasted together.
  expect(fences.slice(0, 2).map(({ text }) => text)).toEqual([
    'npm ci && npm start\n',
    'npm ci && npm test\n',
  ]);
  expect(scripts).toMatchObject({ start: expect.any(String), test: expect.any(String) });
  // The Node.js version on the page must satisfy `engines`.
  const number = (version: string): number => {
    const [major = 0, minor = 0] = version.split('.').map(Number);
    return major * 1_000 + minor;
  };
  const required = /Node\.js ([\d.]+) or newer/.exec(page)?.[1] ?? '';
  expect(number(required)).toBeGreaterThanOrEqual(number(engines.node.replace('>=', '')));
});

/** Runs what `npm start` runs, in a copy of the samples. `here` replaces their ports, which may be in use, by free ones. */
async function startDemo() {
  const directory = scratch();
  for (const name of ['conf.d', 'templates'])
    cpSync(join(ROOT, name), join(directory, name), { recursive: true });
  symlinkSync(join(ROOT, 'bin'), join(directory, 'bin'));
  const ports = new Map<string, number>();
  for (const port of ['8080', '8081', '8000', '8001', '8002']) ports.set(port, await claimPort());
  const here = (text: string): string => text.replace(/\b\d{4}\b/g, (port) => `${ports.get(port) ?? port}`);
  for (const name of ['templates/nginx.conf.hbs', 'templates/haproxy.cfg.hbs'])
    writeFiles(directory, { [name]: here(readFileSync(join(directory, name), 'utf8')) });
  const daemon = await Daemon.start({
    program: NPM_CONFETD,
    cwd: directory,
    args: ['--demo', '--confdir', '.'],
  });
  const env = {
    PATH: pathWith({
      npx: `program=$1; shift; [ $program = confetd ] || ${exec(NPM_CONFETCTL)}; ${exec(NPM_CONFETD)}`,
    }),
    ETCDCTL_ENDPOINTS: daemon.endpoint,
  };
  onTestFinished(async () => {
    await daemon.stop();
    await run('/bin/sh', ['-c', 'kill $(cat out/*.pid)'], { cwd: directory });
  });
  await eventually(() => SAMPLE_FILES.map((name) => readFileSync(join(directory, name))));
  return { directory, daemon, env, here };
}

test('the one-shot and the hook print what the page shows', async () => {
  expect(fences.filter(({ language }) => language === 'sh').map(({ info }) => info)).toEqual([
    ...['', '', 'nginx', 'put', 'mistake', 'stop', 'one line', 'one-shot', 'hook'],
  ]);
  expect(readFileSync(join(ROOT, 'conf.d/changes.toml'), 'utf8')).toContain(block('conf.d/changes.toml'));
  const { directory, env, daemon } = await startDemo();
  expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
  const terminal = new Terminal(directory, env);
  for (const label of ['one line', 'one-shot', 'hook']) {
    const { output, failed } = await terminal.type(block(label));
    expect(failed, output).toEqual([]);
    expectShown(output, readme.outputOf(label));
  }
});

test.skipIf(!peers('nginx'))('nginx gets the server, and survives the mistake and a restart', async () => {
  const { directory, daemon, env, here } = await startDemo();
  const adapt = (text: string): string =>
    here(text)
      .replace(/\b2379\b/, `${daemon.clientPort}`)
      .replace('/usr/sbin/nginx', peer('nginx') ?? '');
  const terminal = new Terminal(directory, env);
  const succeed = async (label: string): Promise<void> => {
    const { output, failed } = await terminal.type(adapt(block(label)));
    expect(failed, output).toEqual([]);
  };
  const get = async () =>
    (await fetch(here('http://127.0.0.1:8000'), { headers: { connection: 'close' } })).text();
  await serve('a', '127.0.0.1', Number(here('8001')));

  await succeed('nginx');
  for (const name of ['templates/shop.hbs', 'conf.d/shop.toml'])
    writeFiles(directory, { [name]: here(block(name)) });
  expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
  for (const label of ['put', 'mistake']) {
    const { output, failed } = await terminal.type(adapt(block(label)));
    expect(failed, output).toHaveLength(1);
    // The page's daemon is at the default endpoint, so its advice names none.
    const shown = adapt(readme.outputOf(label)).replace(/\(process \d+/, '(process …');
    expectShown(output.replace(/ --endpoints[ =]\S+/g, ''), shown);
    expect(await get()).toBe('a');
  }

  const pidFile = join(directory, 'out/nginx.pid');
  process.kill(Number(readFileSync(pidFile, 'utf8')));
  await eventually(() => expect(existsSync(pidFile)).toBe(false));
  await eventually(() => expect(get()).rejects.toThrow());
  await succeed('nginx');
  expect(await get()).toBe('a');
  await succeed('stop');
});

test.skipIf(!peers('nginx', 'haproxy'))(
  'the samples document how to start each service, which is reloaded from then on',
  async () => {
    const { directory, daemon, env, here } = await startDemo();
    const shell = (commands: string): Promise<Result> =>
      run('/bin/sh', ['-ec', `PATH=$PATH:/usr/sbin; ${commands}`], { cwd: directory, env });
    for (const name of ['nginx', 'haproxy']) {
      const start = /started with: (.+)/.exec(
        readFileSync(join(directory, `conf.d/${name}.toml`), 'utf8'),
      )?.[1];
      expect((await shell(start ?? 'false')).code).toBe(0);
    }
    expect(
      (await shell(`npx confetctl put --wait /services/health/a 127.0.0.1:${daemon.clientPort}`)).code,
    ).toBe(0);
    // HAProxy forwards the path unchanged, and confetd serves /health.
    const urls = ['http://127.0.0.1:8080/health/health', 'http://127.0.0.1:8081/health/'];
    await eventually(async () => {
      const [nginx, haproxy] = await Promise.all(urls.map((url) => fetch(here(url))));
      expect(await nginx?.text()).toBe('{"health":"true"}');
      // The 404 comes from confetd. Without the server, HAProxy would return 503.
      expect(haproxy?.status).toBe(404);
    });
    const { stdout } = await daemon.confetctl('status', '--local', '-w', 'json');
    const { resources } = JSON.parse(stdout);
    expect(
      resources.map(({ reload: { ok, at } }: { reload: { ok: boolean; at: string } }) => ok && at !== ''),
    ).toEqual([true, true]);
    expect(readFileSync(join(directory, 'out/changes.log'), 'utf8')).toContain('"/services/health/a"');
    expect((await shell('nginx -p out -c nginx.conf -s stop')).code).toBe(0);
  },
);
