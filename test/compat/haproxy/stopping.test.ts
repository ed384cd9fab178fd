// A reload would revive an HAProxy that is stopping, so confetd has to tell a stop from all that resembles one.

import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { linuxProcesses } from '../../../src/services/os/linux/processes.ts';
import { HAPROXY, resourceFiles } from '../../e2e/services/proxies.ts';
import { Child } from '../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { haproxyPrograms } from './programs.ts';

const MODES = {
  'a master socket': ['-W', '-S', 'master.sock'],
  'no master socket': ['-W'],
  'no master': [],
};

/** The keys below /main, with their defaults, are the parts of the file. */
const template = (directory: string, port: number, parts: Readonly<Record<string, string>>): string =>
  `global\n  {{getv "/main/global" "${parts.global ?? ''}"}}\n${HAPROXY.config(`listen web
  bind "127.0.0.1:{{getv "/main/port" "${parts.port ?? port}"}}"
  {{getv "/main/state" "${parts.state ?? ''}"}}
  http-request return status 200 content-type text/plain string {{getv "/main/text" "old"}}
  server a 127.0.0.1:1 weight {{getv "/main/weight" "1"}}`)}`.replaceAll('DIRECTORY', directory);

describe.each(await haproxyPrograms())('HAProxy $version', ({ path }) => {
  async function start(mode: keyof typeof MODES, parts: Readonly<Record<string, string>> = {}) {
    const [directory, port] = [scratch(), await claimPort()];
    const [file, text] = [join(directory, HAPROXY.file), template(directory, port, parts)];
    writeFiles(directory, {
      [HAPROXY.file]: text.replace(/\{\{.*?"([^"]*)"\}\}/g, '$1'),
      ...resourceFiles(directory, HAPROXY.file, text, ['/main'], `service = ${HAPROXY.service(directory)}`),
    });
    const options = MODES[mode].map((word) => word.replace('master', `${directory}/master`));
    const env = { ...process.env, PORT: String(port) };
    const haproxy = new Child(path, [...options, '-db', '-p', `${directory}/haproxy.pid`, '-f', file], {
      env,
    });
    onTestFinished(async () => {
      await haproxy.end('SIGKILL');
    });
    // Without a master, HAProxy writes no PID file in the foreground.
    if (mode === 'no master') writeFileSync(`${directory}/haproxy.pid`, `${haproxy.pid}\n`);
    const page = async (at = port) =>
      (await fetch(`http://127.0.0.1:${at}/`, { headers: { connection: 'close' } })).text();
    const isUp = async () =>
      parts.state ? expect(existsSync(`${directory}/admin.sock`)).toBe(true) : page();
    await eventually(isUp, { what: () => haproxy.output });

    async function startDaemon(): Promise<Daemon> {
      const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory], env });
      onTestFinished(async () => {
        await daemon.stop();
      });
      await daemon.confetctl('wait', '--local');
      return daemon;
    }

    /** Begins a request. The function that is returned completes it, and resolves with the response. */
    async function hold(): Promise<() => Promise<string>> {
      const client = connect(port, '127.0.0.1');
      onTestFinished(() => void client.destroy());
      client.write('GET / HTTP/1.0\r\n');
      await once(client, 'connect');
      // HAProxy accepts connections in order.
      await page();
      return async () => {
        client.write('\r\n');
        return Buffer.concat(await client.toArray()).toString();
      };
    }

    /** A master ignores signals at the end of its start or reload. The last handler that it installs is that of SIGUSR2. */
    const waitForMaster = () =>
      eventually(async () => expect(await linuxProcesses.catches(haproxy.pid, 'SIGUSR2')).toBe(true));

    async function signalStop(): Promise<void> {
      if (mode !== 'no master') await waitForMaster();
      haproxy.signal('SIGUSR1');
      if (mode !== 'no master') await haproxy.printed('Exiting Master process');
    }

    async function beginStop(): Promise<void> {
      await signalStop();
      await eventually(() => expect(page()).rejects.toThrow());
    }

    /** Makes a change during a stop, and expects the stop to end with the request that `finish` completes. */
    async function expectStopToEnd(daemon: Daemon, key: string, finish: () => Promise<string>) {
      const changed = daemon.confetctl('put', '--wait', key, '7');
      await eventually(() => expect(readFileSync(file, 'utf8')).toMatch(/ 7$/m));
      expect((await daemon.confetctl('status', '--local', '-w', 'json')).stdout).toContain('is stopping');
      expect(await finish()).toContain('200 OK');
      const { code, stderr } = await changed;
      expect([code, stderr]).toEqual([0, expect.stringContaining("wasn't running")]);
      expect(await haproxy.exited).toMatchObject({ code: 0 });
      expect(await daemon.confetctl('status', '--local')).toMatchObject({ code: 0 });
    }
    return {
      directory,
      port,
      file,
      haproxy,
      page,
      startDaemon,
      hold,
      waitForMaster,
      signalStop,
      beginStop,
      expectStopToEnd,
    };
  }

  const put = (daemon: Daemon, key: string, value: string) =>
    daemon.confetctl('put', '--wait', '--strict', key, value);

  test.each([
    ['a master socket', '/main/weight', {}],
    ['no master socket', '/main/text', { port: '$PORT' }],
    ['no master', '/main/weight', { global: 'stats socket DIRECTORY/admin.sock level admin' }],
  ] as const)('with %s is left to stop when %s changes, and has not crashed', async (mode, key, parts) => {
    const { startDaemon, hold, beginStop, expectStopToEnd } = await start(mode, parts);
    const daemon = await startDaemon();
    const finish = await hold();
    await beginStop();
    await expectStopToEnd(daemon, key, finish);
  });

  test('is reloaded beside an old worker, and left to stop when only that is left', async () => {
    const { page, startDaemon, hold, beginStop, expectStopToEnd } = await start('no master socket');
    const daemon = await startDaemon();
    const finish = await hold();
    for (const text of ['one', 'two'])
      expect(await put(daemon, '/main/text', text)).toMatchObject({ code: 0 });
    expect(await page()).toBe('two');
    await beginStop();
    await expectStopToEnd(daemon, '/main/text', finish);
  });

  test('is left to stop by a new confetd, while `grace` keeps its port open', async () => {
    const { startDaemon, hold, signalStop } = await start('a master socket', { global: 'grace 1h' });
    await hold();
    await signalStop();
    const daemon = await startDaemon();
    expect((await daemon.confetctl('status', '--local', '-w', 'json')).stdout).toContain('is stopping');
  });

  test('without a listener, or with a disabled frontend, is not stopping', async () => {
    const global = 'stats socket DIRECTORY/admin.sock level admin';
    const { directory, page, startDaemon } = await start('no master socket', { global, state: 'disabled' });
    const daemon = await startDaemon();
    for (const state of ['enabled', 'disabled', 'enabled'])
      expect(await put(daemon, '/main/state', state)).toMatchObject({ code: 0 });
    await connect(`${directory}/admin.sock`).end('disable frontend web\n').toArray();
    await expect(page()).rejects.toThrow();
    expect(await put(daemon, '/main/text', 'new')).toMatchObject({ code: 0 });
    expect(await page()).toBe('new');
  });

  test('is not stopping after a failed reload of another port, and a crash stays one', async () => {
    const { port, file, haproxy, page, startDaemon, waitForMaster } = await start('no master socket');
    const otherPort = await claimPort();
    writeFileSync(file, `${readFileSync(file, 'utf8').replace(`:${port}`, `:${otherPort}`)}\nnonsense\n`);
    await waitForMaster();
    haproxy.signal('SIGUSR2');
    await haproxy.printed('nonsense');
    const daemon = await startDaemon();
    expect(await put(daemon, '/main/port', String(otherPort))).toMatchObject({ code: 0 });
    expect(await page(otherPort)).toBe('old');

    await haproxy.end('SIGKILL');
    await eventually(async () =>
      expect((await daemon.confetctl('status', '--local', '-w', 'json')).stdout).toContain('ServiceCrashed'),
    );
  });
});
