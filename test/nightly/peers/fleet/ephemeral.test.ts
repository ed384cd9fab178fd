// Hosts with --ephemeral, beside real load balancers: when they take their records with them, and when they must not.
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Backend, Balancer } from '../../../e2e/fleet/balancers.ts';
import type { Child } from '../../../support/child.ts';
import {
  claimPort,
  Daemon,
  directoryWith,
  eventually,
  runConfetctl,
  runConfetd,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../../support/daemon.ts';
import { startEtcd } from '../../../support/etcd.ts';
import { peer, peers } from '../../../support/peers.ts';

type StoreKind = 'confetd' | 'etcd';

async function startServer(kind: StoreKind): Promise<Pick<Daemon, 'url' | 'confetctl'>> {
  if (kind === 'etcd') {
    const etcd = await startEtcd();
    onTestFinished(() => etcd.stop());
    const url = `http://${etcd.endpoint}`;
    return { url, confetctl: (...args) => runConfetctl([`--endpoints=${url}`, ...args]) };
  }
  const daemon = await Daemon.start({
    args: ['--name=store', '--confdir', directoryWith({ 'conf.d/.keep': '' })],
  });
  onTestFinished(async () => {
    await daemon.stop();
  });
  return daemon;
}

/** A store whose own host has no files, with one server. */
async function startStore(kind: StoreKind = 'confetd') {
  const daemon = await startServer(kind);
  const backend = await Backend.start();
  await daemon.confetctl('put', '/web/a', JSON.stringify({ address: backend.address, off: false }));
  const records = async () => (await daemon.confetctl('get', '--prefix', '--keys-only', '/_confetd/')).stdout;
  async function startHost(directory: string, ...args: string[]): Promise<Child> {
    const flags = ['--name=pod', '--confdir', directory, '--state-dir', join(directory, 'state'), ...args];
    const host = spawnConfetd(['--backend=etcdv3', `--node=${daemon.url}`, '--watch', ...flags], {
      cwd: directory,
    });
    onTestFinished(async () => {
      await host.end('SIGKILL');
    });
    await eventually(async () => expect(await records()).toContain('hosts/pod'), { what: () => host.output });
    return host;
  }
  /** A drain of a server that no load balancer has. */
  const drain = (timeout: string) => daemon.confetctl('wait', '--drain=127.0.0.1:2', `--timeout=${timeout}`);
  return { daemon, backend, records, startHost, drain };
}

async function startBalancer(name: Balancer['name'], ...flags: string[]) {
  const store = await startStore();
  const balancer = await Balancer.create(name);
  const host = await store.startHost(balancer.directory, ...flags);
  const settle = async () => {
    const { code, stdout, stderr } = await store.daemon.confetctl('wait');
    expect(code, stdout + stderr + host.output).toBe(0);
  };
  // The service starts after the first change has ended, so that this change doesn't reload it.
  await settle();
  const service = await balancer.start();
  await settle();
  return { ...store, balancer, host, service };
}

describe.skipIf(!peers('nginx'))('a host that has stopped its confetd', () => {
  test('is waited for by changes that its running service lacks', async () => {
    const { daemon, host, balancer, startHost } = await startBalancer('nginx');
    const put = (key: string, timeout: string) =>
      daemon.confetctl('put', '--wait', `--timeout=${timeout}`, key, '{"address":"127.0.0.1:3","off":true}');
    await host.end('SIGTERM');
    expect(await put('/other', '30s')).toMatchObject({ code: 0 });
    expect(await daemon.confetctl('del', '--wait', '--prefix', '/other')).toMatchObject({ code: 0 });
    expect(await put('/web/b', '1s')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/forget pod.*--hosts '!pod'/s),
    });
    expect(await daemon.confetctl('del', '--wait', '--timeout=1s', '--prefix', '/web/b')).toMatchObject({
      code: 1,
    });
    const duringRestart = put('/web/c', '30s');
    await eventually(async () => expect((await daemon.confetctl('get', '/web/c')).stdout).not.toBe(''));
    await startHost(balancer.directory);
    expect(await duringRestart).toMatchObject({ code: 0, stdout: expect.stringMatching(/pod +up to date/) });
  });

  test.each([
    ['has just stopped its service', []],
    ['has --ephemeral', ['--ephemeral']],
  ])('fails no wait if it %s', async (_what, flags) => {
    const { daemon, host, service } = await startBalancer('nginx', ...flags);
    if (flags.length === 0) await service.end('SIGTERM');
    const ended = host.end('SIGTERM');
    await eventually(async () => expect((await daemon.confetctl('status')).stdout).toContain('stopped'));
    expect(await daemon.confetctl('put', '--wait', '/web/b', '{}')).toMatchObject({ code: 0 });
    if (flags.length > 0) await service.end('SIGTERM');
    await ended;
  });
});

describe.skipIf(!peers('nginx', 'haproxy'))('a host with --ephemeral', () => {
  // An image that is based on nginx's is stopped with SIGQUIT.
  test.each([
    ['nginx', 'SIGQUIT'],
    ['haproxy', 'SIGTERM'],
  ] as const)('leaves if it stops after %s, at %s', async (name, signal) => {
    const { daemon, host, service, records } = await startBalancer(name, '--ephemeral');
    await service.end('SIGTERM');
    expect(await host.end(signal)).toMatchObject({ code: 0 });
    expect(await records(), host.output).not.toContain('/pod');
    for (const args of [['status'], ['put', '--wait', '/web/b', '{}']]) {
      const { stdout, stderr } = await daemon.confetctl(...args);
      expect(stdout + stderr).not.toContain('pod');
    }
  });

  // A stop of HAProxy that confetd hasn't seen looks like a crash, which also fails a change that isn't strict.
  test.each([
    ['nginx', ['--strict']],
    ['haproxy', []],
  ] as const)('fails no change between the end of %s and its own', async (name, flags) => {
    const { daemon, balancer, host, service, startHost } = await startBalancer(name, '--ephemeral');
    const next = await Balancer.create('nginx');
    await startHost(next.directory, '--name=next');
    await waitForFile(join(next.directory, 'config'), () => true);
    await next.start();
    await service.end('SIGTERM');
    const server = JSON.stringify({ address: '127.0.0.1:3', off: true });
    const put = daemon.confetctl('put', '--wait', ...flags, '/web/b', server);
    await waitForFile(join(balancer.directory, 'config'), (text) => text.includes('127.0.0.1:3 '));
    // The host has answered a later request, or had the time to, so it could have answered the first.
    await daemon.confetctl('wait', '--hosts=pod', '--timeout=1s');
    await host.end('SIGTERM');
    expect(await put).toMatchObject({ code: 0 });
    expect(host.output).not.toMatch(/warn.*nginx/i);
  });

  test('fails a strict wait if it stays without its service', async () => {
    const { daemon, service } = await startBalancer('nginx', '--ephemeral');
    await service.end('SIGTERM');
    expect(await daemon.confetctl('wait', '--strict', '--hosts=pod')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('a service is stopped'),
    });
  });

  test('stays if only confetd stops, so that drains wait', async () => {
    const { host, drain } = await startBalancer('nginx', '--ephemeral');
    expect(await host.end('SIGTERM')).toMatchObject({ code: 0 });
    expect(host.output).toContain('nginx is running as process');
    expect(await drain('1s')).toMatchObject({ code: 1, stdout: expect.stringContaining('pod') });
  });

  test('stays while a service runs whose resource has been removed', async () => {
    const { host, balancer, records } = await startBalancer('nginx', '--ephemeral');
    const { directory } = balancer;
    writeFiles(directory, {
      'conf.d/web.toml': `[template]\nsrc = "web.tmpl"\ndest = "${directory}/other"\n`,
    });
    host.signal('SIGHUP');
    await waitForFile(join(directory, 'other'), () => true);
    await host.end('SIGTERM');
    expect(await records(), host.output).toContain('hosts/pod');
    expect(host.output).toContain('nginx is running as process');
  });

  test('stays while a worker outlives its master', async () => {
    const { host, backend, balancer, records } = await startBalancer('nginx', '--ephemeral');
    const master = Number(readFileSync(join(balancer.directory, 'pid'), 'utf8'));
    const worker = Number(readFileSync(`/proc/${master}/task/${master}/children`, 'utf8'));
    onTestFinished(() => void process.kill(worker, 'SIGKILL'));
    await backend.hold(balancer);
    process.kill(master, 'SIGKILL');
    await host.end('SIGTERM');
    expect(await records(), host.output).toContain('hosts/pod');
  });

  test('leaves after its supervised command has finished its last request, and delays no wait meanwhile', async () => {
    const { daemon, backend, records, startHost } = await startStore();
    const balancer = await Balancer.create('nginx');
    const { directory } = balancer;
    writeFiles(directory, { 'confetd.toml': '[exec]\nkill_signal = "SIGQUIT"\nkill_timeout = "100s"\n' });
    const command = [`${peer('nginx')}`, '-c', join(directory, 'config'), '-g', 'daemon off;'];
    const host = await startHost(
      directory,
      '--ephemeral',
      `--config-file=${directory}/confetd.toml`,
      '--',
      ...command,
    );
    await eventually(() => balancer.get('/'), { what: () => host.output });
    const { result } = await backend.hold(balancer);
    const exit = host.end('SIGTERM');
    await eventually(async () => expect((await daemon.confetctl('status')).stdout).toMatch(/stopped +pod/i));
    expect(await daemon.confetctl('put', '--wait', '/other', 'x')).toMatchObject({ code: 0 });
    backend.release();
    expect([await result, (await exit).code]).toEqual(['done', 0]);
    expect(await records(), host.output).not.toContain('/pod');
  });

  test.each([
    ['nginx', 'SIGQUIT'],
    ['haproxy', 'SIGUSR1'],
  ] as const)('passes its turn in a rollout on if %s stops gracefully', async (kind, signal) => {
    const { daemon, backend, startHost } = await startStore();
    async function startPod(name: string, healthyFor: string) {
      const balancer = await Balancer.create(kind);
      const { directory, port } = balancer;
      const rollout = `rollout = { name = "web", parallel = 1, healthy_for = "${healthyFor}" }`;
      const probe = `probe = { http = "http://127.0.0.1:${port}/", host = "localhost", timeout = "500ms" }`;
      appendFileSync(join(directory, 'conf.d/web.toml'), `${rollout}\n${probe}\n`);
      const host = await startHost(directory, '--ephemeral', `--name=${name}`);
      await waitForFile(join(directory, 'config'), () => true);
      // A service that started before the end of this first change would be monitored for all of `healthy_for`.
      await eventually(async () =>
        expect(await daemon.confetctl('wait', `--hosts=${name}`)).toMatchObject({ code: 0 }),
      );
      return { balancer, host, service: await balancer.start(), config: join(directory, 'config') };
    }
    const [first, second] = [await startPod('pod1', '1m'), await startPod('pod2', '100ms')];
    expect(await daemon.confetctl('wait')).toMatchObject({ code: 0 });
    const { result } = await backend.hold(first.balancer);
    const put = daemon.confetctl(
      'put',
      '--wait',
      '--strict',
      '/web/b',
      JSON.stringify({ address: '127.0.0.1:3', off: true }),
    );
    await waitForFile(first.config, (text) => text.includes('127.0.0.1:3 '));
    // Only the probes reach the server: one after the change, and one in each second of `healthy_for`.
    const { requests } = backend;
    await eventually(() => expect(backend.requests).toBeGreaterThan(requests + 1));

    first.service.signal(signal);
    await eventually(() => expect(first.balancer.get('/')).rejects.toThrow());
    // The stop outlasts an interval of the monitoring, and the wait times out.
    await daemon.confetctl('wait', '--hosts=pod1', '--timeout=1500ms');
    backend.release();
    expect([await result, (await first.service.exited).code]).toEqual(['done', 0]);
    await first.host.end('SIGTERM');
    expect(await put, first.host.output).toMatchObject({ code: 0 });
    expect(readFileSync(second.config, 'utf8')).toContain('127.0.0.1:3 ');
  });

  /** Two hosts, and a bad value that has halted their rollout. */
  async function haltRollout(kind?: StoreKind) {
    const store = await startStore(kind);
    const { daemon, startHost } = store;
    async function startPod(name: string) {
      const balancer = await Balancer.create('nginx');
      const { directory } = balancer;
      const rollout = 'rollout = { name = "web", parallel = 1, healthy_for = "100ms" }';
      const probe = `probe = { http = "http://127.0.0.1:${balancer.port}/", host = "localhost", timeout = "2s" }`;
      appendFileSync(join(directory, 'conf.d/web.toml'), `${rollout}\n${probe}\n`);
      const host = await startHost(directory, '--ephemeral', `--name=${name}`);
      await waitForFile(join(directory, 'config'), () => true);
      return { name, host, service: await balancer.start(), config: join(directory, 'config') };
    }
    const [first, second] = [await startPod('pod1'), await startPod('pod2')];
    expect(await daemon.confetctl('wait')).toMatchObject({ code: 0 });
    const unreachable = JSON.stringify({ address: '127.0.0.1:3', off: false });
    expect(await daemon.confetctl('put', '--wait', '/web/a', unreachable)).toMatchObject({ code: 1 });
    const halted = (await daemon.confetctl('rollout', 'status')).stdout;
    const [failed, other] = halted.includes('pod1:') ? [first, second] : [second, first];
    const rollback = /confetctl (rollback \S+ --revision \d+)/.exec(halted)?.[1]?.split(' ') ?? [];
    return { ...store, failed, other, rollback };
  }

  test.each<StoreKind>(peer('etcd') ? ['confetd', 'etcd'] : ['confetd'])(
    'leaves a halt in %s, which is a problem until `rollout resume`',
    async (kind) => {
      const { daemon, records, failed, other, rollback } = await haltRollout(kind);
      /** The command fails, and says once that the rollout is halted, and what ends the halt. */
      async function expectHalt(...args: string[]): Promise<void> {
        const { code, stdout, stderr } = await daemon.confetctl(...args);
        const text = stdout + stderr;
        expect(code, text).toBe(1);
        expect(text.match(/confetctl rollout resume web/g), text).toHaveLength(1);
        expect(text).not.toContain('confetctl rollback');
      }
      await failed.service.end('SIGTERM');
      await failed.host.end('SIGTERM');
      expect(await records(), failed.host.output).not.toContain(`hosts/${failed.name}`);
      await eventually(() => expectHalt('wait'));
      expect((await daemon.confetctl('rollout', 'status')).stdout).toMatch(/HALTED.*is gone/s);
      expect(readFileSync(other.config, 'utf8')).not.toContain('127.0.0.1:3 ');

      // No file is waiting now.
      expect(await daemon.confetctl(...rollback, '--wait')).toMatchObject({ code: 0 });
      await eventually(() => expectHalt('status'));
      await expectHalt('wait', '--strict');
      expect(await daemon.confetctl('wait')).toMatchObject({
        code: 0,
        stderr: expect.stringContaining('halted'),
      });

      await expectHalt('put', '--wait', '/web/b', JSON.stringify({ address: '127.0.0.1:4', off: true }));
      await daemon.confetctl('rollout', 'resume', 'web');
      await eventually(async () =>
        expect(await daemon.confetctl('wait', '--strict')).toMatchObject({ code: 0 }),
      );
      expect(await daemon.confetctl('status')).toMatchObject({ code: 0 });
      expect(readFileSync(other.config, 'utf8')).toContain('127.0.0.1:4 ');
    },
  );

  test('ends its halt before a rollback has been waited for', async () => {
    const { daemon, rollback } = await haltRollout();
    expect(await daemon.confetctl(...rollback, '--wait', '--strict')).toMatchObject({ code: 0 });
    const { code, stdout } = await daemon.confetctl('status');
    expect(stdout).not.toContain('halted');
    expect(code).toBe(0);
  });

  test('without the flag, it stays although its service has stopped', async () => {
    const { host, service, drain } = await startBalancer('nginx');
    await service.end('SIGTERM');
    await host.end('SIGTERM');
    expect(await drain('1s')).toMatchObject({ code: 1, stdout: expect.stringContaining('pod') });
  });
});

test.each([
  ['files that nothing reloads, and a hook', '[[hook]]\nkeys = ["/web"]\ncommand = "true"\n', undefined],
  ['an error in conf.d', '[template]\nservice = "nginx"\nsrc =', 'conf.d has an error'],
  [
    'a reload_cmd',
    '[template]\nsrc = "a.hbs"\ndest = "DIRECTORY/b"\nreload_cmd = "true"\n',
    'the reload_cmd in',
  ],
])('a host with --ephemeral and %s', async (_what, second, reason) => {
  const { startHost, records } = await startStore();
  const directory = directoryWith({ 'templates/a.hbs': '{{getv "/web/a"}}' });
  writeFiles(directory, {
    'conf.d/a.toml': `[template]\nsrc = "a.hbs"\ndest = "${directory}/a"\n`,
    'conf.d/b.toml': second.replace('DIRECTORY', directory),
  });
  const host = await startHost(directory, '--ephemeral');
  await host.end('SIGTERM');
  expect(host.output).toContain(reason ?? 'this host has left');
  expect((await records()).includes('hosts/pod')).toBe(reason !== undefined);
});

test('a host with --ephemeral stays although its reload_cmd has been removed', async () => {
  const { startHost, records } = await startStore();
  const directory = directoryWith({ 'templates/a.hbs': '{{getv "/web/a"}}' });
  const resource = (dest: string) => `[template]\nsrc = "a.hbs"\ndest = "${directory}/${dest}"\n`;
  writeFiles(directory, { 'conf.d/a.toml': `${resource('a')}reload_cmd = "true"\n` });
  const host = await startHost(directory, '--ephemeral');
  await waitForFile(join(directory, 'a'), () => true);
  writeFiles(directory, { 'conf.d/a.toml': resource('b') });
  host.signal('SIGHUP');
  await waitForFile(join(directory, 'b'), () => true);
  await host.end('SIGTERM');
  expect(await records(), host.output).toContain('hosts/pod');
  expect(host.output).toContain('the reload_cmd in');
});

test('a store proxy with CONFETD_EPHEMERAL leaves', async () => {
  const { daemon, records } = await startStore();
  const directory = directoryWith({ 'templates/a.hbs': '{{getv "/web/a"}}' });
  writeFiles(directory, { 'conf.d/a.toml': `[template]\nsrc = "a.hbs"\ndest = "${directory}/a"\n` });
  const listen = `--listen-client-urls=http://127.0.0.1:${await claimPort()}`;
  const host = spawnConfetd(['--proxy=on', `--node=${daemon.url}`, listen, '--name=pod', '--confdir=.'], {
    cwd: directory,
    env: { CONFETD_EPHEMERAL: 'true' },
  });
  onTestFinished(async () => {
    await host.end('SIGKILL');
  });
  await eventually(async () => expect(await records()).toContain('hosts/pod'), { what: () => host.output });
  await host.end('SIGTERM');
  expect(await records(), host.output).not.toContain('/pod');
});

test('a member refuses --ephemeral', async () => {
  expect(await runConfetd(['--ephemeral'], { cwd: directoryWith({}) })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--ephemeral is not for a member'),
  });
});
