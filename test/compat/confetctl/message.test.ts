import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { MESSAGE_NOT_KEPT } from '../../../src/lib/change-message.ts';
import { confetctl } from '../../support/confetctl.ts';
import {
  Daemon,
  directoryWith,
  eventually,
  runConfetctl,
  scratch,
  spawnConfetctl,
} from '../../support/daemon.ts';
import { eachEtcd } from '../../support/stores.ts';

const HOSTILE = 'größer 日本語 100%\r\n\x1b[2Jsecond\u202e line\n';

/** The messages of the changes of a prefix, newest first. */
async function messagesOf(daemon: Daemon, prefix: string): Promise<unknown[]> {
  const { stdout } = await daemon.confetctl('history', '--prefix', prefix, '-w', 'json');
  return (JSON.parse(stdout).changes ?? []).map(({ message }: { message?: string }) => message);
}

describe('--message', () => {
  let daemon: Daemon;
  let proxy: Daemon;
  const succeed = async (...args: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await daemon.confetctl(...args);
    expect({ code, stderr }).toEqual({ code: 0, stderr: expect.not.stringContaining('message') });
    return stdout;
  };
  const post = (to: Daemon, key: string, header: string) =>
    fetch(`${to.url}/v3/kv/put`, {
      method: 'POST',
      headers: { 'confetd-message': header },
      body: JSON.stringify({ key: btoa(key) }),
    });
  const dest = join(scratch(), 'out');

  beforeAll(async () => {
    const confdir = directoryWith({
      'conf.d/a.toml': `[template]\nsrc = "a.hbs"\ndest = "${dest}"\nkeys = ["/shown"]\n`,
      'templates/a.hbs': '{{getv "/shown" "none"}}\n',
    });
    daemon = await Daemon.start({ args: ['--confdir', confdir] });
    const backend = ['--backend', 'etcdv3', '--node', daemon.url];
    proxy = await Daemon.start({
      args: [...backend, '--proxy', 'on', '--report=false', '--confdir', scratch()],
    });
  }, 60_000);
  afterAll(async () => {
    await proxy?.stop();
    await daemon?.stop();
  });

  test('is stored by each command that changes keys, and only with its own change', async () => {
    await succeed('put', '/c/a', '1', '--message', 'put');
    const { revision } = JSON.parse(await succeed('put', '/c/a', '2', '-w', 'json')).header;
    await succeed('put', '/c/a', '3', '--check', '--message', 'checked');
    await succeed('del', '/c/a', '--message', 'del');
    await succeed('rollback', '/c', `--revision=${revision}`, '--message', 'rollback');
    await succeed('apply', join(directoryWith({ 'k.yaml': '/c/b: "1"' }), 'k.yaml'), '--message', 'apply');
    await runConfetctl(['--endpoints', daemon.endpoint, 'txn', '--message', 'txn'], {
      input: '\nput /c/a 4\n\n\n',
    });
    const lease = (await succeed('lease', 'grant', '600')).split(' ')[1] ?? '';
    await succeed('put', '/c/leased', '1', '--lease', lease);
    await succeed('lease', 'revoke', lease, '--message', 'revoke');
    expect((await messagesOf(daemon, '/c/')).toReversed()).toEqual([
      ...['put', undefined, 'checked', 'del', 'rollback', 'apply', 'txn', undefined, 'revoke'],
    ]);
  });

  test('is stored by register and by a list sync', async () => {
    const start = (...args: readonly string[]) => {
      const child = spawnConfetctl(['--endpoints', daemon.endpoint, ...args]);
      onTestFinished(async () => {
        await child.end('SIGKILL');
      });
      return child;
    };
    const register = start('register', '/r/a', 'up', '--stop-delay=0', '--message', 'v2');
    start('apply', '--prefix=/s/', '--interval=1h', '--message=sync', '--', 'echo', '{"/s/a": "1"}');
    await register.printed('registered');
    await register.end('SIGTERM');
    expect(await messagesOf(daemon, '/r/')).toEqual(['v2', 'v2']);
    await eventually(async () => expect(await messagesOf(daemon, '/s/')).toEqual(['sync']));
  });

  test('is stored with each transaction of a large change', async () => {
    const keys = Array.from({ length: 12 }, (_, at) => `/b/${at}: "1"\n`).join('');
    const file = join(directoryWith({ 'k.yaml': keys }), 'k.yaml');
    expect(await succeed('apply', file, '--batches', '--max-txn-ops=2', '--message=bulk')).toMatch(
      /^revisions /m,
    );
    expect(await messagesOf(daemon, '/b/')).toEqual(Array(12).fill('bulk'));
    expect((await succeed('history', '--prefix', '/b/')).match(/> bulk/g)).toHaveLength(6);
  });

  test('stays text in history and why, and stays out of the records of the fleet', async () => {
    await succeed('put', '/shown', '1', '--wait', '--message', HOSTILE);
    expect(await messagesOf(daemon, '/shown')).toEqual([HOSTILE]);
    const lines = / +> größer 日本語 100%\n +> \ufffd\[2Jsecond\ufffd line\n/;
    expect(await succeed('history', '/shown')).toMatch(lines);
    expect(await succeed('why', dest)).toMatch(lines);
    expect(await succeed('history', '/shown', '-w', 'table')).toContain('100%; \ufffd[2Jsecond\ufffd line |');
    expect(JSON.parse(await succeed('why', dest, '-w', 'json')).cause.keys[0].message).toBe(HOSTILE);
    expect(await succeed('get', '--prefix', '/_confetd/')).not.toContain('second');
    expect((await messagesOf(daemon, '/_confetd/')).filter(Boolean)).toEqual([]);
  });

  test('is limited in bytes, and an invalid one stores nothing', async () => {
    const longest = 'ä'.repeat(512);
    await succeed('put', '/l/a', '1', '--message', longest);
    const refused = await daemon.confetctl('put', '/l/a', '2', '--message', `${longest}x`);
    expect(refused.stderr).toContain('--message: the message has 1025 bytes, but the limit is 1024');
    for (const header of ['x'.repeat(1_025), '%00', '100%', '%ff', 'ä'])
      for (const to of [daemon, proxy]) expect((await post(to, '/l/a', header)).status, header).toBe(400);
    expect(await messagesOf(daemon, '/l/')).toEqual([longest]);
  });

  test('passes through a store proxy', async () => {
    expect(await proxy.confetctl('put', '/p/a', '1', '--message', 'ü')).toMatchObject({ stderr: '' });
    const response = await post(proxy, '/p/a', '%C3%A4');
    expect(await response.json()).toMatchObject({ header: { message_kept: true } });
    expect(await messagesOf(proxy, '/p/')).toEqual(['ä', 'ü']);
  });

  test('survives a crash and a snapshot, and ends with its compaction', async () => {
    await succeed('put', '/d/a', '1', '--message', 'old');
    await succeed('put', '/d/a', '2');
    await succeed('compaction', '--latest');
    await succeed('put', '/d/a', '3', '--message', HOSTILE);
    await daemon.kill();
    await daemon.restart();
    expect(await messagesOf(daemon, '/d/')).toEqual([HOSTILE]);
    const [file, dataDir] = [join(scratch(), 'saved.db'), join(scratch(), 'restored')];
    for (const args of [
      ['--endpoints', daemon.endpoint, 'snapshot', 'save', file],
      ['snapshot', 'restore', file, '--data-dir', dataDir],
    ])
      expect(await runConfetctl(args)).toMatchObject({ code: 0 });
    const restored = await Daemon.start({ dataDir, args: ['--no-render'] });
    onTestFinished(async () => {
      await restored.stop();
    });
    expect(await messagesOf(restored, '/d/')).toEqual([HOSTILE]);
  });
});

test.for(eachEtcd())('$name makes the change, and the command warns once', async ({ start }) => {
  const store = await start();
  onTestFinished(async () => {
    await store.stop();
  });
  const keys = Array.from({ length: 12 }, (_, at) => `/b/${at}: "1"\n`).join('');
  const file = join(directoryWith({ 'k.yaml': keys }), 'k.yaml');
  const args = ['apply', file, '--batches', '--max-txn-ops=2', '--check=false', '--message=bulk'];
  const { exitCode, stdout, stderr } = await confetctl(['--endpoints', store.endpoint, ...args]);
  expect([exitCode, stderr.split(`warning: ${MESSAGE_NOT_KEPT}\n`).length - 1]).toEqual([0, 1]);
  expect(stdout).toContain('12 added');
});
