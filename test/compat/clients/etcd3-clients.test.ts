import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { Etcd3, EtcdAuthenticationFailedError, EtcdPermissionDeniedError, type IOptions } from 'etcd3';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Reader } from '../../e2e/how-to/reader.ts';
import { Child, run } from '../../support/child.ts';
import { CLUSTER_TEST_TIMEOUT_MS } from '../../support/cluster.ts';
import { writeFiles } from '../../support/daemon.ts';
import { buildGoProgram } from '../../support/go-program.ts';
import { goCompiler, pythonWith } from '../../support/peers.ts';
import { PASSWORD, SecuredStore, USER } from './secured-store.ts';

const python = pythonWith('etcd3');
const go = goCompiler();

describe('with a certificate and a password,', () => {
  let store: SecuredStore;
  beforeAll(async () => {
    store = await SecuredStore.start();
  }, CLUSTER_TEST_TIMEOUT_MS);

  test('etcd3 for Node.js works within the permissions of its user, and logs in again', async () => {
    const { files, port } = store;
    const options = (password: string): IOptions => ({
      // grpc-js sends the host as the server's name, for which Node.js 26 refuses an IP address.
      hosts: `https://localhost:${port}`,
      credentials: {
        rootCertificate: readFileSync(files.ca),
        certChain: readFileSync(files.cert),
        privateKey: readFileSync(files.key),
      },
      auth: { username: USER, password },
    });
    const unauthenticated = new Etcd3(options('wrong'));
    await expect(unauthenticated.get('/web/a')).rejects.toThrow(EtcdAuthenticationFailedError);
    unauthenticated.close();

    const client = new Etcd3(options(PASSWORD));
    await client.put('/web/a').value('1');
    expect(await client.get('/web/a').string()).toBe('1');
    expect(await client.get('/shared/name').string()).toBe('all');
    await expect(client.put('/shared/name').value('x')).rejects.toThrow(EtcdPermissionDeniedError);
    await expect(client.getAll().strings()).rejects.toThrow(EtcdPermissionDeniedError);

    const watcher = await client.watch().prefix('/web/').create();
    const changed = new Promise<string>((resolve) =>
      watcher.on('put', ({ key, value }) => resolve(`${key.toString()}=${value.toString()}`)),
    );
    await client.put('/web/b').value('2');
    expect(await changed).toBe('/web/b=2');
    await watcher.cancel();

    const lease = client.lease(60);
    await lease.put('/web/session').value('x');
    expect((await client.get('/web/session').exec()).kvs[0]?.lease).toBe(await lease.grant());
    await lease.revoke();
    expect(await client.get('/web/session').string()).toBeNull();

    const lock = client.lock('/web/lock');
    await lock.acquire();
    await expect(client.lock('/web/lock').acquire()).rejects.toThrow('Failed to acquire a lock');
    await lock.release();

    const compareAndSwap = (from: string, to: string) =>
      client.if('/web/a', 'Value', '==', from).then(client.put('/web/a').value(to)).commit();
    expect([(await compareAndSwap('1', '2')).succeeded, (await compareAndSwap('1', '3')).succeeded]).toEqual([
      true,
      false,
    ]);
    await expect(
      client.if('/web/a', 'Value', '==', '2').then(client.put('/other').value('x')).commit(),
    ).rejects.toThrow(EtcdPermissionDeniedError);

    await store.restart();
    expect(await client.get('/web/a').string()).toBe('2');
    client.close();
  });

  test.skipIf(python === undefined)('python-etcd3 works within the permissions of its user', async () => {
    const script = join(import.meta.dirname, 'python-etcd3.py');
    const { code, stderr } = await run(python ?? '', [script], {
      env: store.env,
      timeoutMs: CLUSTER_TEST_TIMEOUT_MS,
    });
    expect(code, stderr).toBe(0);
  });

  test.skipIf(go === undefined)(
    'clientv3 for Go works within the permissions of its user, and logs in again',
    async () => {
      const program = await buildGoProgram('clientv3');
      const client = new Child(program, [], { env: store.env, open: true });
      await client.printed('waiting for a restart', CLUSTER_TEST_TIMEOUT_MS);
      await store.restart();
      client.write('restarted\n');
      expect(await client.exited, client.output).toEqual({ code: 0, signal: null });
    },
    6 * CLUSTER_TEST_TIMEOUT_MS,
  );
});

test('docs/how-to/keys.md: a program with its own user reads and watches its keys', async () => {
  // The page's commands would ask for the passwords.
  const passwords = { '--user root': '--user root:secret', 'user add shop': 'user add shop:hidden' };
  const reader = await Reader.open('keys: Use the keys from a program', [], passwords);
  const daemon = await reader.startDaemon(['--no-render', '--bcrypt-cost', '4']);
  const setup = 'confetctl user add root:secret; confetctl user grant-role root root; confetctl auth enable';
  expect(await reader.run(setup)).toMatchObject({ code: 0 });
  await reader.follow('user');

  const { directory } = reader;
  writeFiles(directory, { 'shop.mjs': reader.block('shop.mjs').replace('127.0.0.1:2379', daemon.endpoint) });
  symlinkSync(join(process.cwd(), 'node_modules'), join(directory, 'node_modules'));
  const program = new Child('/bin/sh', ['-c', `exec ${reader.block('run')}`], {
    cwd: directory,
    env: { SHOP_PASSWORD: 'hidden' },
  });
  onTestFinished(async () => {
    await program.end('SIGTERM');
  });
  await program.printed('Welcome\n');
  reader.expectOutput('run', program.stdout);

  await reader.run(reader.inline('confetctl --user'));
  await program.printed(reader.inline('/shop/banner is now'));
  await reader.run('confetctl --user root:secret del /shop/banner');
  await program.printed('/shop/banner was deleted');
});
