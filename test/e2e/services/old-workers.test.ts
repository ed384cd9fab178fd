import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  Daemon,
  type DaemonOptions,
  eventually,
  runConfetd,
  scratch,
  writeFiles,
} from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { CONFETD } from '../../support/programs.ts';
import { Backend, Balancer } from '../fleet/balancers.ts';

const hasNamespaces = spawnSync('unshare', ['--mount', 'true']).status === 0;
/** A server that gets no requests. */
const spare = (port: number): string => JSON.stringify({ address: `127.0.0.1:${port}`, off: true });

async function startHost(name: Balancer['name'], options: DaemonOptions = {}) {
  const [balancer, backend] = [await Balancer.create(name), await Backend.start()];
  const { directory } = balancer;
  const daemon = await Daemon.start({ ...options, cwd: directory, args: ['--confdir', directory] });
  onTestFinished(async () => {
    if (daemon.process.running) await daemon.stop();
  });
  await daemon.confetctl('put', '/web/spare', spare(2));
  await daemon.confetctl('put', '--wait', '/web/a', JSON.stringify({ address: backend.address }));
  // Without its socket, HAProxy is reloaded for each change.
  const { pid } = await balancer.start({ hasSocket: false });
  let port = 2;
  const change = (...flags: string[]) => daemon.confetctl('put', ...flags, '/web/b', spare(++port));
  return {
    ...{ balancer, backend, daemon, pid, change },
    workers: () => readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' '),
    hasLastChange: () => readFileSync(join(directory, 'config'), 'utf8').includes(`127.0.0.1:${port} `),
    logged: (text: string) => daemon.process.output.split('\n').filter((line) => line.includes(text)),
    async leaveOldWorker() {
      await backend.hold(balancer);
      expect(await change('--wait')).toMatchObject({ code: 0 });
    },
  };
}

/** Lowers the limit of open files of nginx's master, so that confetd sees room for `count` more workers. */
function leaveRoomFor(count: number, pid: number | undefined): void {
  const open = readdirSync(`/proc/${pid}/fd`).length;
  execFileSync('prlimit', [`--pid=${pid}`, `--nofile=${open + 16 + 2 * count}:`]);
}

/** Expects that a change is applied only after the old workers have exited. */
async function expectChangeToWait(host: Awaited<ReturnType<typeof startHost>>): Promise<void> {
  await host.change();
  await eventually(() => expect(host.logged('close to its limit of processes')).toHaveLength(1));
  expect([host.hasLastChange(), await host.balancer.get('/')]).toEqual([false, 'well']);
  host.backend.release();
  expect(await host.daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
  expect(host.hasLastChange()).toBe(true);
}

describe.skipIf(!peers('nginx', 'haproxy'))('old workers', () => {
  test('delay nothing while they cost little', async () => {
    const host = await startHost('nginx');
    for (let count = 0; count < 20; count++) await host.leaveOldWorker();
    expect(host.workers()).toHaveLength(21);
    expect(host.logged('old workers')).toEqual([]);
  });

  test('are replaced within the time that a wait prints', async () => {
    const { stdout } = await (await startHost('nginx')).change('--wait', '-w', 'json');
    const times = stdout.match(/"latency_ms":[\d.]+/g) ?? [];
    // The time of the only file is that of the whole change.
    expect(times).toEqual([times[0], times[0]]);
  });

  test.skipIf(!hasNamespaces).each([
    ['nginx', 'worker_shutdown_timeout'],
    ['haproxy', 'hard-stop-after'],
  ] as const)('of %s delay changes under a small memory limit, but not a drain', async (name, setting) => {
    // Only confetd sees these control groups, so the kernel kills nothing.
    const groups = scratch();
    const script = 'mount --bind "$0" /sys/fs/cgroup && exec "$@"';
    const host = await startHost(name, {
      program: ['unshare', '--mount', 'sh', '-c', script, groups, ...CONFETD],
    });
    const [worker] = host.workers();
    await host.leaveOldWorker();
    const [, kibibytes] = /RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${worker}/status`, 'utf8')) ?? [];
    const limit = String(2 * 1024 * Number(kibibytes));
    writeFiles(groups, { 'memory.max': limit, 'memory/memory.limit_in_bytes': limit });

    // With half of the memory in use, reloads are 10 s apart.
    expect((await host.change('--wait', '--timeout=1500ms')).code).not.toBe(0);
    expect(host.hasLastChange()).toBe(false);
    expect(await host.daemon.confetctl('del', '--drain', '--timeout=7s', '/web/spare')).toMatchObject({
      code: 0,
    });
    expect((await host.change('--wait', '--timeout=1500ms')).code).not.toBe(0);
    expect(host.logged(setting)).toEqual([expect.stringContaining("a quarter of the service's memory")]);
  });

  test('stop changes only when a rollback would no longer fit', async () => {
    const host = await startHost('nginx');
    await host.leaveOldWorker();
    await host.leaveOldWorker();
    leaveRoomFor(2, host.pid);
    await host.leaveOldWorker();
    await expectChangeToWait(host);
  });

  test('stop changes after a rejected reload too', async () => {
    const host = await startHost('nginx');
    const { directory } = host.balancer;
    await host.leaveOldWorker();
    // Only an included file is reloaded before its check has ended.
    writeFiles(directory, {
      'conf.d/extra.toml': readFileSync(join(directory, 'conf.d/web.toml'), 'utf8')
        .replace('web.tmpl', 'extra.tmpl')
        .replace('/config"', '/a.extra"')
        .replace('/web', '/extra')
        .replace('role = "main"', ''),
      'templates/extra.tmpl': '{{getv "/extra" "#"}}\n',
      'templates/web.tmpl': readFileSync(join(directory, 'templates/web.tmpl'), 'utf8').replace(
        'http {',
        'http { include *.extra;',
      ),
    });
    await eventually(() => expect(readdirSync(directory)).toContain('a.extra'));
    expect(await host.change('--wait')).toMatchObject({ code: 0 });
    expect(await host.daemon.confetctl('put', '--wait', '--check=false', '/extra', 'wrong;')).toMatchObject({
      code: 1,
    });
    await host.daemon.confetctl('del', '--wait', '/extra');
    await eventually(() => expect(host.workers()).toHaveLength(2));
    leaveRoomFor(1, host.pid);
    await expectChangeToWait(host);
  });

  test('stop changes while nginx could not open its logs a second time', async () => {
    const host = await startHost('nginx');
    const { directory } = host.balancer;
    const logs = Array.from({ length: 60 }, (_, at) => `access_log ${directory}/${at}.log;`).join(' ');
    const template = readFileSync(join(directory, 'templates/web.tmpl'), 'utf8');
    writeFiles(directory, { 'templates/web.tmpl': template.replace('access_log off;', logs) });
    await eventually(() => expect(readdirSync(directory)).toContain('59.log'));
    await host.change('--wait');
    for (let count = 0; count < 3; count++) await host.leaveOldWorker();
    leaveRoomFor(21, host.pid);
    await expectChangeToWait(host);
  });

  test.each([
    [0, /only 0 of 1 new processes.*LimitNOFILE/],
    [1, /no room for the processes of a rollback.*LimitNOFILE/],
  ])('make a one-shot run fail if nginx has room for %i workers', async (room, message) => {
    const host = await startHost('nginx');
    await host.leaveOldWorker();
    await host.daemon.stop();
    leaveRoomFor(room, host.pid);
    const { directory } = host.balancer;
    const workers = host.workers();
    const run = await runConfetd(['--onetime', '--backend=env', '--confdir', directory], {
      cwd: directory,
      env: { WEB_C: spare(99) },
    });
    expect(run).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(message),
    });
    expect([host.workers(), host.hasLastChange()]).toEqual([workers, true]);
  });
});
