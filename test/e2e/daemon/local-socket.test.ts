import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../support/child.ts';
import { confetctl } from '../../support/confetctl.ts';
import {
  claimPort,
  Daemon,
  directoryWith,
  eventually,
  scratch,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import { NEW_MEMBER, PROXY_IGNORED } from '../../support/messages.ts';
import { CONFETCTL, inShell } from '../../support/programs.ts';

/** A configuration with one file, and a directory for sockets that by default no other daemon shares. */
function newHost(runtime = scratch()) {
  const cwd = directoryWith({ 'templates/a.tmpl': '{{getv "/a" "none"}}', 'keys.json': '{"a":"one"}' });
  const dest = join(cwd, 'a.out');
  writeFiles(cwd, { 'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${dest}"\nkeys = ["/a"]\n` });
  const env = { CONFETD_RUNTIME_DIR: runtime };
  const spawn = (...args: string[]) => {
    const daemon = spawnConfetd(['--confdir', '.', ...args], { cwd, env });
    onTestFinished(async () => {
      await daemon.end('SIGKILL');
    });
    return daemon;
  };
  return {
    cwd,
    env,
    dest,
    spawn,
    async start(...args: string[]) {
      const daemon = spawn(...args);
      await waitForFile(dest, () => true, { what: () => daemon.output });
      return daemon;
    },
    ctl: (line: string, more = {}) => confetctl(line.split(' '), '', { ...env, ...more }),
    content: () => readFileSync(dest, 'utf8'),
    sockets: () => readdirSync(join(runtime, `confetd-${process.geteuid?.()}`)),
    shell: (script: string, more = {}) =>
      run('sh', ['-c', `confetctl() { ${inShell(CONFETCTL)} "$@"; }\n${script}`], {
        env: { ...env, ...more },
        timeoutMs: 60_000,
      }),
  };
}

async function startMember(options: Parameters<typeof Daemon.start>[0]): Promise<Daemon> {
  const member = await Daemon.start(options);
  onTestFinished(async () => {
    await member.kill();
  });
  return member;
}

async function enableAuth(member: Daemon, ...before: string[]): Promise<void> {
  for (const line of [...before, 'user add root:pw', 'user grant-role root root', 'auth enable'])
    expect(await member.confetctl(...line.split(' '))).toMatchObject({ code: 0 });
}

const suggestions = (text: string): string[] => text.match(/^ {2}confetctl .*/gm) ?? [];
const upToDate = { exitCode: 0, stdout: expect.stringContaining('up to date') };
const failsWith = (text: string) => ({ exitCode: 1, stderr: expect.stringContaining(text) });

test.each([
  ['--backend', 'file=keys.json', '--watch=false'],
  ['--backend', 'env', '--backend', 'command=cat keys.json', '--', 'sleep', '60'],
])('a daemon without a store answers, and a wait reads its keys again: %s %s', async (...args) => {
  const host = newHost();
  const daemon = await host.start(...args);
  writeFiles(host.cwd, { 'keys.json': '{"a":"two"}' });
  expect(await host.ctl('wait --local')).toMatchObject({ exitCode: 0 });
  expect(host.content()).toBe('two');
  const forStore = { ETCDCTL_USER: 'a:b', ETCDCTL_CACERT: '/missing', ETCDCTL_INSECURE_TRANSPORT: 'false' };
  expect(await host.ctl('status --local', forStore)).toMatchObject(upToDate);
  writeFiles(host.cwd, { 'keys.json': '{"a":' });
  expect(await host.ctl('wait --local --timeout 1s --command-timeout 2s')).toMatchObject(
    failsWith('may be outdated'),
  );
  await daemon.end('SIGTERM');
  expect(host.sockets()).toEqual([]);
});

test('clients of another store answer, and the endpoint of that store leads to them', async () => {
  const [watching, polling, proxy] = [newHost(), newHost(), newHost()];
  const store = await startMember({ args: ['--no-render'], env: watching.env });
  await enableAuth(
    store,
    'put /a one',
    'user add h:pw',
    'role add h',
    'role grant-permission h --prefix read /',
    'user grant-role h h',
  );
  const client = `--backend etcdv3 --node ${store.url} --username h --password pw --report=false`.split(' ');
  const proxyUrl = `http://127.0.0.1:${await claimPort()}`;
  await Promise.all([
    watching.start(...client, '--watch'),
    polling.start(...client, '--watch=false'),
    proxy.start(...client, '--proxy', 'on', '--listen-client-urls', proxyUrl),
  ]);
  await store.confetctl('--user=root:pw', 'put', '/a', 'two');
  await store.confetctl('--user=root:pw', 'put', '/other', 'key');
  for (const host of [watching, polling, proxy]) {
    const { exitCode, stdout, stderr } = await host.ctl('wait --local -w json');
    expect(exitCode, stderr).toBe(0);
    expect([JSON.parse(stdout).wait.revision, host.content()]).toEqual([4, 'two']);
  }
  for (const ETCDCTL_ENDPOINTS of [store.url, `${store.url},${store.endpoint}`]) {
    const { exitCode, stderr } = await watching.ctl(`status --local ${watching.dest}`, { ETCDCTL_ENDPOINTS });
    expect(exitCode).toBe(1);
    expect(await watching.shell(suggestions(stderr).join(), { ETCDCTL_ENDPOINTS })).toMatchObject({
      code: 0,
      stdout: upToDate.stdout,
    });
  }
});

test('the socket of a member serves no keys, and requires a user from all but root', async () => {
  const host = newHost();
  const args = ['--confdir', '.', '--snapshot-dir', join(host.cwd, 'missing')];
  const member = await startMember({ args, cwd: host.cwd, env: host.env });
  await enableAuth(member, 'put /a two');
  expect(await host.ctl('wait --local --user root:pw')).toMatchObject({ exitCode: 0 });
  expect(host.content()).toBe('two');
  const isRoot = process.geteuid?.() === 0;
  expect(await host.ctl('status --local')).toMatchObject(isRoot ? upToDate : failsWith('user name is empty'));
  if (isRoot) expect((await host.ctl('status --local')).stdout).toContain('no snapshot was saved');
  const path = join(host.env.CONFETD_RUNTIME_DIR, `confetd-${process.geteuid?.()}`, ...host.sockets());
  for (const user of ['', ' --user root:pw'])
    expect(await host.ctl(`get /a --endpoints unix://${path}${user}`)).toMatchObject(
      failsWith("use the store's endpoints"),
    );
});

test('a new member that waits for its cluster says so', async () => {
  const host = newHost();
  const [own, other] = [`http://127.0.0.1:${await claimPort()}`, `http://127.0.0.1:${await claimPort()}`];
  const cluster = ['--initial-cluster', `default=${own},b=${other}`];
  await host
    .spawn('--listen-peer-urls', own, '--initial-advertise-peer-urls', own, ...cluster)
    .printed(NEW_MEMBER);
  await eventually(async () =>
    expect(await host.ctl('status --local --command-timeout 500ms')).toMatchObject(
      failsWith('still starting'),
    ),
  );
});

test('several daemons are listed with commands that work, and a killed one is left out', async () => {
  const first = newHost();
  const second = newHost(first.env.CONFETD_RUNTIME_DIR);
  const [daemon] = await Promise.all([
    first.start('--backend', 'env'),
    second.start('--backend', 'file=keys.json'),
  ]);
  const { exitCode, stderr } = await first.ctl('wait --local --timeout 1m');
  expect(exitCode).toBe(1);
  expect(suggestions(stderr)).toHaveLength(2);
  expect(await first.shell(suggestions(stderr).join(' && '))).toMatchObject({ code: 0 });
  const before = first.sockets();
  await daemon.end('SIGKILL');
  expect((await first.ctl('status --local')).stdout).toContain(second.dest);
  first.spawn('--backend', 'env');
  await eventually(async () =>
    expect(await first.ctl('status --local')).toMatchObject(failsWith('2 daemons')),
  );
  expect(first.sockets()).toEqual(before);
});

test("a daemon that can't create its socket warns and renders", async () => {
  const runtime = join(scratch(), 'long'.repeat(30));
  mkdirSync(runtime, 0o755);
  const daemon = await newHost(runtime).start('--backend', 'env', '--proxy', 'on');
  await daemon.printed(/can't create the socket .* too long/);
  await daemon.printed(`${PROXY_IGNORED} with --backend env`);
});
