import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { Child, run } from '../../support/child.ts';
import { confdir, confetd, rendered } from '../../support/confd-directory.ts';
import { claimPort, eventually, spawnConfetd, waitForFile, writeFiles } from '../../support/daemon.ts';
import { type RealEtcd, startEtcd } from '../../support/etcd.ts';
import { peer, peers } from '../../support/peers.ts';
import { Rpc } from '../etcd/rpc.ts';

describe.skipIf(!peers('etcd', 'etcdctl'))('a real etcd with authentication enabled', () => {
  let etcd: RealEtcd;
  afterAll(() => etcd?.stop());

  test('-basic-auth -username -password: logs in, and again after a restart has invalidated the token', async () => {
    etcd = await startEtcd();
    const etcdctl = (...args: readonly string[]) =>
      run(peer('etcdctl') ?? 'etcdctl', ['--endpoints', etcd.endpoint, ...args]);
    const rpc = new Rpc(etcd.endpoint);
    await rpc.put('/app/a', '1');
    rpc.close();
    await etcdctl('user', 'add', 'root:sesame');
    await etcdctl('user', 'grant-role', 'root', 'root');
    expect((await etcdctl('auth', 'enable')).code).toBe(0);
    const directory = confdir();
    const args = ['-backend', 'etcdv3', '-node', etcd.endpoint];
    const login = ['-basic-auth', '-username', 'root', '-password', 'sesame'];
    const unauthenticated = await confetd(directory, [...args, '-onetime']);
    expect([unauthenticated.code, unauthenticated.stderr]).toEqual([
      1,
      expect.stringContaining('user name is empty'),
    ]);
    const wrongPassword = await confetd(directory, [...args, ...login.slice(0, -1), 'x', '-onetime']);
    expect([wrongPassword.code, wrongPassword.stderr]).toEqual([
      1,
      expect.stringContaining('invalid user ID or password'),
    ]);
    expect((await confetd(directory, [...args, ...login, '-onetime'])).code).toBe(0);
    expect(rendered(directory)).toBe('a=1 \n');
    const daemon = spawnConfetd([...args, ...login, '-watch', '-confdir', directory], { cwd: directory });
    await daemon.printed('Starting confd');
    await etcdctl('--user', 'root:sesame', 'put', '/app/a', '2');
    await waitForFile(join(directory, 'app.out'), (text) => text === 'a=2 \n', { what: () => daemon.output });
    await etcd.restart();
    await etcdctl('--user', 'root:sesame', 'put', '/app/a', '3');
    await waitForFile(join(directory, 'app.out'), (text) => text === 'a=3 \n', { what: () => daemon.output });
    expect((await daemon.end('SIGTERM')).code).toBe(0);
  });
});

describe.skipIf(peer('etcd') === undefined)('a real etcd behind TLS', () => {
  test('connects with -client-ca-keys, -client-cert and -client-key, and explains the failure without them', async () => {
    const directory = confdir();
    const pem = (name: string): string => join(directory, `${name}.pem`);
    const openssl = async (...args: readonly string[]): Promise<void> => {
      const { code, stderr } = await run('openssl', [...args], { cwd: directory });
      if (code !== 0) throw new Error(stderr);
    };
    writeFiles(directory, {
      'names.txt': 'subjectAltName=IP:127.0.0.1\nextendedKeyUsage=serverAuth,clientAuth\n',
    });
    await openssl(
      'req',
      '-x509',
      '-newkey',
      'rsa:2048',
      '-nodes',
      '-days',
      '2',
      '-subj',
      '/CN=test CA',
      '-keyout',
      pem('ca-key'),
      '-out',
      pem('ca'),
    );
    for (const name of ['server', 'client']) {
      await openssl(
        'req',
        '-newkey',
        'rsa:2048',
        '-nodes',
        '-subj',
        `/CN=${name}`,
        '-keyout',
        pem(`${name}-key`),
        '-out',
        pem(`${name}-request`),
      );
      await openssl(
        'x509',
        '-req',
        '-days',
        '2',
        '-in',
        pem(`${name}-request`),
        '-CA',
        pem('ca'),
        '-CAkey',
        pem('ca-key'),
        '-CAcreateserial',
        '-extfile',
        'names.txt',
        '-out',
        pem(name),
      );
    }
    const client = [
      '-client-ca-keys',
      pem('ca'),
      '-client-cert',
      pem('client'),
      '-client-key',
      pem('client-key'),
    ];
    const port = await claimPort();
    const urls = (at: number): string => `https://127.0.0.1:${at}`;
    const secure = new Child(peer('etcd') ?? 'etcd', [
      ...['--data-dir', join(directory, 'data'), '--log-level', 'error', '--logger', 'zap'],
      ...['--listen-client-urls', urls(port), '--advertise-client-urls', urls(port)],
      ...['--listen-peer-urls', `http://127.0.0.1:${await claimPort()}`],
      ...['--cert-file', pem('server'), '--key-file', pem('server-key')],
      ...['--client-cert-auth', '--trusted-ca-file', pem('ca')],
    ]);
    try {
      const node = ['-backend', 'etcdv3', '-node', `https://127.0.0.1:${port}`, '-onetime'];
      await eventually(
        async () => {
          const { code, stderr } = await confetd(directory, [...node, ...client, '--timeout', '2s']);
          if (code !== 0) throw new Error(stderr);
        },
        { timeoutMs: 20_000, what: () => secure.output },
      );
      expect(rendered(directory)).toBe('\n');
      const unknown = await confetd(directory, [...node, '--timeout', '2s']);
      expect([unknown.code, unknown.stderr]).toEqual([1, expect.stringMatching(/certificate/)]);
      const anonymous = await confetd(directory, [...node, '-client-insecure', '--timeout', '2s']);
      expect(anonymous.code).toBe(1);
    } finally {
      await secure.end('SIGKILL');
    }
  });
});
