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
} from '../../support/daemon.js';
import { peers } from '../../support/peers.js';
import { CONFETD } from '../../support/programs.js';
import { Backend, Balancer } from '../fleet/balancers.js';

const hasNamespaces = spawnSync('unshare', ['--mount', 'true']).status === 0;
/** A server that gets no requests. */
const spare = (port: number): string => JSON.stringify({ address: `127.0.0.1:${port}`, off: true });

async function startHost(name: Balancer['name'], options: DaemonOptions = {}) {
  const [balancer, backend] = [await Balancer.create(name), await Backend.start()];
  const { directory } = balancer;
  const daemon = await Daemon.start({ ...options, cwd: directory, args: ['--confdir', directory] });
  onTestFinished(async () => void (daemon.process.running && (await daemon.stop())));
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

  test('stop changes before nginx runs out of processes, and leave room for a drain', async () => {
    const host = await startHost('nginx');
    await host.leaveOldWorker();
    await host.leaveOldWorker();
    leaveRoomFor(2, host.pid);
    await host.backend.hold(host.balancer);
    await host.change();
    await eventually(() => expect(host.logged('close to its limit of processes')).toHaveLength(1));
    expect(host.hasLastChange()).toBe(false);
    const drain = (...flags: string[]) =>
      host.daemon.confetctl('fleet', 'wait', '--drain=127.0.0.1:2', ...flags);
    expect(await drain()).toMatchObject({ code: 0 });
    expect(host.hasLastChange()).toBe(true);

    await host.change();
    expect((await drain('--timeout=2s')).code).not.toBe(0);
    expect([host.hasLastChange(), await host.balancer.get('/')]).toEqual([false, 'well']);
    host.backend.release();
    expect(await drain()).toMatchObject({ code: 0 });
    expect(host.hasLastChange()).toBe(true);
  });

  test('make a one-shot run fail if nginx has no room for new workers', async () => {
    const host = await startHost('nginx');
    await host.leaveOldWorker();
    await host.daemon.stop();
    leaveRoomFor(0, host.pid);
    const { directory } = host.balancer;
    const workers = host.workers();
    const run = await runConfetd(['--onetime', '--backend=env', '--confdir', directory], {
      cwd: directory,
      env: { WEB_C: spare(99) },
    });
    expect(run).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/only 0 of 1 new processes.*LimitNOFILE/),
    });
    expect([host.workers(), host.hasLastChange()]).toEqual([workers, true]);
  });
});
