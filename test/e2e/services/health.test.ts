import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Child } from '../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { NGINX, resourceFiles } from './proxies.ts';

/** Starts an nginx, and a daemon whose only file it has loaded. No key changes after that. */
async function startHost() {
  const directory = scratch();
  const port = await claimPort();
  const config = (text: string) => NGINX.config(`server { listen 127.0.0.1:${port}; return 200 "${text}"; }`);
  const service = `service = ${NGINX.service(directory)}`;
  writeFiles(directory, {
    [NGINX.file]: config('first'),
    ...resourceFiles(directory, NGINX.file, config('{{getv "/text"}}'), ['/text'], service),
  });
  const page = async () =>
    (await fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } })).text();
  const startNginx = async (): Promise<Child> => {
    const master = NGINX.start(directory);
    onTestFinished(async () => {
      await master.end('SIGTERM');
    });
    await eventually(page, { what: () => master.output });
    return master;
  };
  const master = await startNginx();
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  await daemon.confetctl('put', '/text', 'second');
  await eventually(async () => expect((await daemon.confetctl('wait', '--local')).code).toBe(0));

  /** Asks once: the answer must be true without waiting for a timer. */
  const status = async () => {
    const { code, stdout } = await daemon.confetctl('status', '--local');
    const [file] = JSON.parse((await daemon.confetctl('status', '--local', '-w', 'json')).stdout).resources;
    const warnings = (file.warnings ?? []).map((warning: { code: string }) => warning.code);
    return { code, state: file.state, warnings, saysLoaded: stdout.includes('loaded by nginx') };
  };
  expect(await status()).toEqual(HEALTHY);
  return { master, startNginx, status, page };
}

const HEALTHY = { code: 0, state: 'up_to_date', warnings: [], saysLoaded: true };

describe.skipIf(peer('nginx') === undefined)('status, without a change of keys', () => {
  test('fails after nginx was killed, until it is started again', async () => {
    const { master, startNginx, status, page } = await startHost();
    const workers = readFileSync(`/proc/${master.pid}/task/${master.pid}/children`, 'utf8').trim().split(' ');
    master.signal('SIGKILL');
    for (const pid of workers) process.kill(Number(pid), 'SIGKILL');
    await master.exited;
    expect(await status()).toMatchObject({ code: 1, state: 'failed', saysLoaded: false });

    await startNginx();
    expect(await status()).toMatchObject({ code: 0, state: 'up_to_date', warnings: [] });
    expect(await page()).toBe('second');
  });

  test('warns after nginx was stopped by hand, until it is started again', async () => {
    const { master, startNginx, status, page } = await startHost();
    await master.end('SIGQUIT');
    expect(await status()).toEqual({
      code: 0,
      state: 'up_to_date',
      warnings: ['NotRunning'],
      saysLoaded: false,
    });
    await expect(page()).rejects.toThrow();

    await startNginx();
    expect(await status()).toMatchObject({ code: 0, state: 'up_to_date', warnings: [] });
    expect(await page()).toBe('second');
  });
});
