import { cpSync, existsSync, readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type Result, run } from '../../support/child.js';
import { claimPort, Daemon, eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.js';
import { peer, peers } from '../../support/peers.js';
import { CONFETCTL, CONFETD } from '../../support/programs.js';
import { Page } from '../operations/lan.js';
import { fencesOf } from './resource-page.js';
import { exec, freeLoopbackNetwork, pathWith, Terminal } from './terminal.js';

const ROOT = resolve(import.meta.dirname, '../../..');
const page = readFileSync(join(ROOT, 'README.md'), 'utf8');
const fences = fencesOf(page);
const block = (label: string): string => new Page('README.md', page).block(label);
const SAMPLE_FILES = ['out/nginx.conf', 'out/haproxy.cfg'];

test('the page has no broken links or pictures', () => {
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

/** Runs what `npm start` runs, in a copy of the samples. `here` replaces their ports, which may be in use, by free ones. */
async function startDemo() {
  const directory = scratch();
  for (const name of ['conf.d', 'templates'])
    cpSync(join(ROOT, name), join(directory, name), { recursive: true });
  symlinkSync(join(ROOT, 'bin'), join(directory, 'bin'));
  const ports = new Map<string, number>();
  for (const port of ['8080', '8081', '8001', '8002']) ports.set(port, await claimPort());
  const here = (text: string): string => text.replace(/\b\d{4}\b/g, (port) => `${ports.get(port) ?? port}`);
  for (const name of ['templates/nginx.conf.hbs', 'templates/haproxy.cfg.hbs'])
    writeFiles(directory, { [name]: here(readFileSync(join(directory, name), 'utf8')) });
  const daemon = await Daemon.start({ cwd: directory, args: ['--demo', '--confdir', '.'] });
  const env = {
    PATH: pathWith({
      npx: `program=$1; shift; [ $program = confetd ] || ${exec(CONFETCTL)}; ${exec(CONFETD)}`,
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

test('the excerpts are parts of the samples', () => {
  const flat = (text: string): string => text.replace(/^ +/gm, '');
  expect(flat(readFileSync(join(ROOT, 'templates/haproxy.cfg.hbs'), 'utf8'))).toContain(block('template'));
  expect(readFileSync(join(ROOT, 'conf.d/changes.toml'), 'utf8')).toContain(block('conf.d/changes.toml'));
});

test('the three jobs and the three hosts work as typed, one after the other in one terminal', async () => {
  const { directory, env, here } = await startDemo();
  const terminal = new Terminal(directory, env);
  const network = freeLoopbackNetwork();
  const inline = (start: string): string =>
    page.match(/(?<=`)[^`\n]+(?=`)/g)?.find((code) => code.startsWith(start)) ?? `the page lacks ${start}`;
  const type = async (commands: string): Promise<string> => {
    const { output, failed } = await terminal.type(here(commands).replace(/127\.0\.0\.(?=[2-4])/g, network));
    expect(failed, output).toEqual([]);
    return output;
  };
  expect(fences.filter(({ language }) => language === 'sh').map(({ info }) => info)).toEqual([
    ...['', 'put', 'nginx', 'one-shot', 'hook', 'hosts'],
  ]);

  expect((await type(block('put'))).match(/^out\/[\w.]+(?=: +server )/gm)).toEqual(SAMPLE_FILES);

  if (peers('nginx')) {
    const responses = (): Promise<string> => type(`${inline('curl ')} -s; ${inline('curl ')} -s`);
    expect(await type(block('nginx'))).not.toContain('emerg');
    // Either server may be the first.
    await eventually(async () => expect(['a\nb\n', 'b\na\n']).toContain(await responses()));
    await type(inline('kill $b'));
    for (const name of SAMPLE_FILES)
      await waitForFile(join(directory, name), (text) => !text.includes(here('127.0.0.1:8002')));
    await eventually(async () => expect(await responses()).toBe('a\na\n'));
    await eventually(async () =>
      expect(await type('npx confetctl render status')).toMatch(
        /^up to date +out\/nginx\.conf +rev \d+, loaded by nginx$/m,
      ),
    );
    await type(inline('kill $a;'));
    await eventually(() => expect(existsSync(join(directory, 'out/nginx.pid'))).toBe(false));
  }

  expect(await type(block('one-shot'))).toMatch(/^port = 9000$/m);

  const change = (await type(block('hook'))).trim().split('\n').at(-1) ?? '';
  expect(JSON.parse(change)).toMatchObject({ key: '/services/api/a', value: '127.0.0.1:8003' });

  const hosts = await type(block('hosts'));
  expect(hosts.match(/ is healthy/g)).toHaveLength(3);
  expect(hosts.match(/^out\/hosts\/.*/gm)).toEqual(
    ['a', 'b', 'c'].map((host) => `out/hosts/${host}/out/app.conf:port = 9090`),
  );
  // etcdctl and curl can use the cluster too, but only with a certificate.
  expect(await type(`${peer('etcdctl') ?? 'npx confetctl'} put /a b`)).toBe('OK\n');
  const curl = `curl -s --cacert $ETCDCTL_CACERT https://${network}3:2379/v2/keys/a?quorum=true`;
  expect(await type(`${curl} --cert $ETCDCTL_CERT --key $ETCDCTL_KEY`)).toContain('"value":"b"');
  expect(await terminal.type(curl)).toMatchObject({ output: '', failed: [expect.any(String)] });

  await type(inline('kill $(cat'));
  expect(await type('jobs -r')).toBe('');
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
    const { stdout } = await daemon.confetctl('render', 'status', '-w', 'json');
    const { resources } = JSON.parse(stdout);
    expect(
      resources.map(({ reload: { ok, at } }: { reload: { ok: boolean; at: string } }) => ok && at !== ''),
    ).toEqual([true, true]);
    expect(readFileSync(join(directory, 'out/changes.log'), 'utf8')).toContain('"/services/health/a"');
    expect((await shell('nginx -p out -c nginx.conf -s stop')).code).toBe(0);
  },
);
