// A change is in effect only when every process that accepts connections on the service's addresses has it.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { run } from '../../support/child.ts';
import { childrenOf } from '../../support/container.ts';
import { claimPort, eventually, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { CONFETD } from '../../support/programs.ts';
import {
  type AnsweringProxy,
  answersAt,
  DETACHED_NGINX,
  isRunning,
  siteOf,
  startAnsweringProxy,
} from './answering-proxy.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { HAPROXY, NGINX } from './proxies.ts';

/** Matches any of these PIDs. */
const naming = (...pids: readonly number[]) => expect.stringMatching(new RegExp(`\\b(${pids.join('|')})\\b`));

async function expectUnfinished(command: Promise<unknown>): Promise<void> {
  expect(await Promise.race([command, sleep(1_000, 'still waiting')])).toBe('still waiting');
}

describe.skipIf(peer('haproxy') === undefined)('with a second HAProxy on the same port', () => {
  /** Does what an old reload script does. HAProxy shares its ports by default, so the start succeeds. */
  async function startSecond(
    { directory, dest }: AnsweringProxy,
    name = 'second.pid',
    ...flags: readonly string[]
  ): Promise<number> {
    const pidFile = join(directory, name);
    const started = await run(peer('haproxy') ?? '', [...flags, '-D', '-p', pidFile, '-f', dest], {
      cwd: directory,
    });
    expect(started).toMatchObject({ code: 0 });
    return Number(readFileSync(pidFile, 'utf8'));
  }

  test('a reload fails and names it, keeps the file, and is up to date once it has gone', async () => {
    const haproxy = await startAnsweringProxy(HAPROXY);
    const second = await startSecond(haproxy);
    expect(await haproxy.change()).toMatchObject({ code: 1, stderr: naming(second) });
    expect(haproxy.file()).toContain('"new"');
    expect(await haproxy.answers()).toEqual(['new', 'old']);
    expect((await haproxy.status()).state).not.toBe('up_to_date');

    await haproxy.daemon.stop();
    await haproxy.daemon.restart();
    expect(await haproxy.daemon.confetctl('wait', '--local')).toMatchObject({ code: 1 });
    expect(isRunning(second)).toBe(true);

    process.kill(second, 'SIGTERM');
    await haproxy.expectUpToDate();
  });

  test('a reload names it although it has overwritten the PID file', async () => {
    const haproxy = await startAnsweringProxy(HAPROXY);
    const second = await startSecond(haproxy, 'haproxy.pid');
    expect(await haproxy.change()).toMatchObject({ code: 1, stderr: naming(second) });
    expect(await haproxy.answers()).toEqual(['new', 'old']);
    process.kill(second, 'SIGTERM');
    await haproxy.expectUpToDate();
  });

  test.each([
    ['', () => []],
    [', although it has replaced the master socket', (at: string) => ['-W', '-S', join(at, 'master.sock')]],
  ])('a runtime update fails and names it too%s', async (_name, flagsIn) => {
    const haproxy = await startAnsweringProxy(HAPROXY, {
      more: () => `    http-after-response set-header weight %[srv_uweight(pool/one)]
backend pool
    server one 127.0.0.1:9 weight {{getv "/main/weight" "1"}}`,
    });
    // The first change of a file that confetd has taken over is always a reload.
    expect(await haproxy.put('/main/weight', '2')).toMatchObject({ code: 0 });
    const worker = await haproxy.worker();
    expect(await haproxy.put('/main/weight', '3')).toMatchObject({ code: 0 });
    expect(await haproxy.worker()).toBe(worker);

    const second = await startSecond(haproxy, 'second.pid', ...flagsIn(haproxy.directory));
    expect(await haproxy.put('/main/weight', '4')).toMatchObject({ code: 1, stderr: naming(second) });
    expect(haproxy.file()).toContain('weight 4');
    expect((await haproxy.status()).state).not.toBe('up_to_date');
    expect(isRunning(second)).toBe(true);

    process.kill(second, 'SIGTERM');
    await haproxy.expectUpToDate('old');
    expect((await fetch(`http://127.0.0.1:${haproxy.port}`)).headers.get('weight')).toBe('4');
  });

  test('a change succeeds when that one leaves during the wait, and not before', async () => {
    const haproxy = await startAnsweringProxy(HAPROXY);
    const second = await startSecond(haproxy);
    const worker = await haproxy.worker();
    const changed = haproxy.change('--strict');
    await haproxy.worker(worker);
    expect(await haproxy.answers()).toEqual(['new', 'old']);
    await expectUnfinished(changed);
    process.kill(second, 'SIGKILL');
    expect(await changed).toMatchObject({ code: 0 });
    expect(await haproxy.answers()).toEqual(['new']);
  });

  test('a one-shot run fails and names it, and keeps the file', async () => {
    const haproxy = await startAnsweringProxy(HAPROXY);
    await haproxy.daemon.stop();
    const second = await startSecond(haproxy);
    const { code, stdout, stderr } = await runConfetd(
      ['--onetime', '--backend', 'env', '--confdir', haproxy.directory],
      { cwd: haproxy.directory, env: { MAIN_TEXT: 'new' }, timeoutMs: 90_000 },
    );
    expect([code, stdout + stderr]).toEqual([1, naming(second)]);
    expect(await haproxy.answers()).toEqual(['new', 'old']);
    expect(haproxy.file()).toContain('"new"');
  });
});

describe.each([NGINX, HAPROXY])('with an unrelated $name', (kind) => {
  test.skipIf(peer(kind.name) === undefined)(
    'on another port, and one on the same port of another address, a change succeeds',
    async () => {
      const proxy = await startAnsweringProxy(kind);
      const addresses = [
        ['127.0.0.1', await claimPort()],
        ['127.0.0.2', proxy.port],
      ] as const;
      for (const [host, port] of addresses) {
        const directory = scratch();
        writeFiles(directory, { [kind.file]: kind.config(siteOf(kind, `${host}:${port}`, 'other')) });
        const other = kind.start(directory);
        onTestFinished(async () => {
          await other.end('SIGTERM');
        });
        await eventually(async () => expect(await answersAt(port, host)).toEqual(['other']));
      }
      expect(await proxy.change('--strict')).toMatchObject({ code: 0, stderr: '' });
      expect(await proxy.answers()).toEqual(['new']);
      for (const [host, port] of addresses) expect(await answersAt(port, host)).toEqual(['other']);
    },
  );
});

describe.skipIf(peer('haproxy') === undefined)("while HAProxy's old worker listens for its `grace`", () => {
  test('a change is waited for until no new connection gets the old configuration', async () => {
    // Longer than the timeout of the proof, which is 5 s.
    const haproxy = await startAnsweringProxy(HAPROXY, { more: () => 'global\n    grace 7s' });
    expect(await haproxy.change('--strict')).toMatchObject({ code: 0 });
    expect(await haproxy.answers()).toEqual(['new']);
  });

  test('a server is not drained until no new connection reaches it', async () => {
    async function startServer(text: string): Promise<string> {
      const port = await claimPort();
      const server = createServer((_request, response) =>
        response.setHeader('connection', 'close').end(text),
      );
      await once(server.listen(port, '127.0.0.1'), 'listening');
      onTestFinished(() => void server.close());
      return `127.0.0.1:${port}`;
    }
    const [blue, green] = [await startServer('blue'), await startServer('green')];
    // With `source`, a change of the server takes a reload.
    const { daemon, port, put } = await startManagedProxy(HAPROXY, {
      sites: (at) => `global
    grace 3s
listen web
    bind 127.0.0.1:${at}
    server one {{getv "/main/server" "${blue}"}} source 127.0.0.1`,
    });
    expect(await put('/main/server', blue)).toMatchObject({ code: 0 });
    expect(await answersAt(port)).toEqual(['blue']);
    expect(await daemon.confetctl('put', '--drain', '/main/server', green)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('drained'),
    });
    expect(await answersAt(port)).toEqual(['green']);
  });
});

describe.skipIf(peer('nginx') === undefined)("during an upgrade of nginx's binary", () => {
  const workersOf = (master: number): number[] =>
    childrenOf(master).filter((pid) => readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('worker'));

  async function startUpgrade() {
    const nginx = await startAnsweringProxy(DETACHED_NGINX);
    const oldMaster = await nginx.nginxMaster();
    process.kill(oldMaster, 'SIGUSR2');
    const newMaster = await nginx.nginxMaster(oldMaster);
    await eventually(() => expect(workersOf(newMaster)).toHaveLength(1));
    /** Puts the change, and resolves once the new master has it, whether or not confetd is still waiting. */
    async function changeNewMaster(): Promise<void> {
      const before = workersOf(newMaster);
      await nginx.daemon.confetctl('put', '/main/text', 'new');
      await nginx.until(async () => {
        expect(workersOf(newMaster)).toHaveLength(1);
        expect(workersOf(newMaster)).not.toEqual(before);
      });
    }
    return { nginx, oldMaster, newMaster, changeNewMaster };
  }

  test('a change fails while the old master serves too, and is up to date once that has quit', async () => {
    const { nginx, oldMaster } = await startUpgrade();
    const old = [oldMaster, ...workersOf(oldMaster)];
    expect(await nginx.change()).toMatchObject({ code: 1, stderr: naming(...old) });
    expect(nginx.file()).toContain('"new"');
    expect((await nginx.status()).state).not.toBe('up_to_date');
    expect(old.filter(isRunning)).toEqual(old);

    process.kill(oldMaster, 'SIGQUIT');
    await nginx.expectUpToDate();
  });

  test('a change succeeds when the old master quits during the wait, and not before', async () => {
    const { nginx, oldMaster, changeNewMaster } = await startUpgrade();
    await changeNewMaster();
    const waited = nginx.daemon.confetctl('wait', '--local', '--strict');
    await expectUnfinished(waited);
    process.kill(oldMaster, 'SIGQUIT');
    expect(await waited).toMatchObject({ code: 0 });
    expect(await nginx.answers()).toEqual(['new']);
  });

  describe.each([
    ['confetd runs', false],
    ['confetd is stopped', true],
  ])('that is abandoned while %s', (_when, isStopped) => {
    test.each([
      ['after its workers were stopped', true],
      ['if its workers have kept running', false],
    ])('the old master gets the change %s', async (_how, stopsWorkers) => {
      const { nginx, oldMaster, newMaster, changeNewMaster } = await startUpgrade();
      if (stopsWorkers) {
        process.kill(oldMaster, 'SIGWINCH');
        await eventually(() => expect(workersOf(oldMaster)).toEqual([]));
      }
      await changeNewMaster();
      // In the remaining case, the upgrade is abandoned while confetd still waits for the old workers.
      if (stopsWorkers || isStopped) await nginx.daemon.confetctl('wait', '--local');
      if (isStopped) await nginx.daemon.stop();
      if (stopsWorkers) {
        // While there is a new master, SIGHUP starts workers without reading the files.
        process.kill(oldMaster, 'SIGHUP');
        await eventually(() => expect(workersOf(oldMaster)).toHaveLength(1));
      }
      process.kill(newMaster, 'SIGQUIT');
      expect(await nginx.nginxMaster(newMaster)).toBe(oldMaster);
      if (isStopped) await nginx.daemon.restart();

      const { code } = await nginx.daemon.confetctl('wait', '--local');
      if (code === 0) expect(await nginx.answers()).toEqual(['new']);
      await nginx.expectUpToDate();
      expect(isRunning(oldMaster)).toBe(true);
    });
  });
});

describe.skipIf(process.getuid?.() !== 0).each([
  // The capabilities stand in for the permissions that an administrator would grant.
  [
    'another account',
    '--reuid=daemon --regid=daemon --clear-groups --inh-caps=+kill,+dac_override --ambient-caps=+kill,+dac_override',
  ],
  ['root without CAP_SYS_PTRACE, as in a container', '--bounding-set=-sys_ptrace'],
])('a confetd that may not inspect the processes, as %s,', (_who, options) => {
  for (const kind of [NGINX, HAPROXY]) {
    test.skipIf(peer(kind.name) === undefined)(
      `proves a reload of ${kind.name} by its workers, and says what it couldn't observe`,
      async () => {
        const proxy = await startAnsweringProxy(kind, {
          program: ['setpriv', ...options.split(' '), ...CONFETD],
        });
        expect(await proxy.change('--strict')).toMatchObject({ code: 0 });
        await eventually(async () => expect(await proxy.answers()).toEqual(['new']));
        expect((await proxy.daemon.confetctl('why', '--local', proxy.dest)).stdout).toMatch(
          /couldn't be observed|can't be observed/,
        );
      },
    );
  }
});
