import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { peer } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { HAPROXY } from './proxies.ts';

/** Starts an HAProxy that answers with the key /main/text. `recipe` holds the user's changes to the shipped recipe. */
async function start(recipe = '') {
  const haproxy = await startManagedProxy(HAPROXY, {
    sites: (port) => `frontend front
    bind 127.0.0.1:${port}
    http-request return status 200 content-type text/plain string {{getv "/main/text" "old"}}`,
    files: (directory) => ({
      'services/haproxy.toml': `${recipe}\n[settings]\nsocket = "${directory}/master.sock"\n`,
    }),
  });
  const read = (name: string): string => readFileSync(join(haproxy.directory, name), 'utf8');
  const crash = async (): Promise<void> => {
    const worker = Number(await haproxy.worker());
    // The master process exits when its worker is killed.
    process.kill(worker, 'SIGKILL');
    await haproxy.master.exited;
  };
  return { ...haproxy, status: () => haproxy.status(), read, crash };
}

describe.skipIf(peer('haproxy') === undefined)('HAProxy dies just after its new worker has served', () => {
  test('the crash is reported, and the file stays', async () => {
    const { daemon, put, page, read, crash, status } = await start();
    expect((await put('/main/text', 'new')).code).toBe(0);
    expect(await page()).toBe('new');
    await crash();

    expect((await daemon.confetctl('status', '--local')).code).toBe(1);
    expect(await status()).toMatchObject({ state: 'failed', reason: { code: 'ServiceCrashed' } });
    expect(read('haproxy.cfg')).toContain('string new');
  });

  test('with healthy_for, the next change has waited, and the file is rolled back', async () => {
    const { daemon, page, read, crash, until } = await start('healthy_for = "1h"');
    await daemon.confetctl('put', '/main/text', 'new');
    await until(async () => expect(await page()).toBe('new'));
    const next = await daemon.confetctl('put', '--wait', '--timeout', '2s', '/main/text', 'next');
    expect(next).toMatchObject({ code: 1, stderr: expect.stringContaining('2s') });
    expect(await page()).toBe('new');
    await crash();

    // confetd starts HAProxy again, as a process that outlives it.
    onTestFinished(() => void process.kill(Number(read('haproxy.pid')), 'SIGTERM'));
    await until(async () => expect(await page()).toBe('old'));
    expect(read('haproxy.cfg')).toContain('string old');
    // A shutdown would wait for the restarted HAProxy's healthy_for.
    await daemon.kill();
  });
});
