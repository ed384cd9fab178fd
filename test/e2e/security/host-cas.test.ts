// Which connections trust the CAs of the host. SSL_CERT_FILE stands for /etc/ssl/certs.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  claimPort,
  Daemon,
  directoryWith,
  runConfetctl,
  runConfetd,
  scratch,
  spawnConfetd,
  waitForFile,
} from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { startRedis } from '../../support/redis.ts';
import { Certificates, type Pair } from '../../unit/server/certificates.ts';

const UNTRUSTED = { code: 1, stderr: expect.stringContaining('not signed by a trusted CA') };
const ONCE = ['--onetime', '--retry-max-attempts=1', '--confdir', '.'];
const RESOURCE = {
  'templates/a.tmpl': '{{getv "/a" "none"}}',
  'conf.d/a.toml': '[template]\nsrc = "a.tmpl"\ndest = "a"\nkeys = ["/"]\n',
};

describe("the host's CAs", () => {
  let certificates: Certificates;
  let hostCa: Pair;
  let otherCa: Pair;
  let signed: Pair;
  let env: Record<string, string>;
  let store: Awaited<ReturnType<typeof startStore>>;

  /** Starts a member that also listens at an https URL, with a certificate of the host's CA. */
  async function startStore(...flags: readonly string[]) {
    const url = `https://127.0.0.1:${await claimPort()}`;
    const daemon = await Daemon.spawn({
      env,
      args: [
        ...['--no-render', '--enable-v2', '--listen-client-urls', url, '--advertise-client-urls', url],
        ...['--cert-file', signed.certFile, '--key-file', signed.keyFile, ...flags],
      ],
    });
    await daemon.process.printed('serving clients');
    return { url, daemon };
  }

  const get = (url: string, flags: readonly string[] = [], variables = env) =>
    runConfetctl(['--endpoints', url, ...flags, 'get', '/a'], { env: variables });
  const PATIENT = ['--dial-timeout=15s', '--command-timeout=15s'];

  function start(args: readonly string[], cwd: string, variables = env) {
    const child = spawnConfetd(args, { cwd, env: variables });
    onTestFinished(async () => {
      await child.end('SIGKILL');
    });
    return child;
  }

  beforeAll(async () => {
    certificates = await Certificates.create();
    hostCa = await certificates.authority('host');
    otherCa = await certificates.authority('other');
    signed = await certificates.issue('server', hostCa, 'IP:127.0.0.1');
    env = { SSL_CERT_FILE: hostCa.certFile };
    store = await startStore();
  });
  afterAll(async () => {
    await store.daemon.kill();
    await certificates.remove();
  });

  test('verify an endpoint, beside NODE_EXTRA_CA_CERTS', async () => {
    for (const [host, extra] of [
      [hostCa, otherCa],
      [otherCa, hostCa],
    ] as const) {
      const variables = { SSL_CERT_FILE: host.certFile, NODE_EXTRA_CA_CERTS: extra.certFile };
      expect(await get(store.url, PATIENT, variables)).toMatchObject({ code: 0, stderr: '' });
    }
    const v2 = await runConfetctl(['--endpoints', store.url, '--timeout=15s', 'ls'], {
      env: { ...env, ETCDCTL_API: '2' },
    });
    expect(v2).toMatchObject({ code: 0, stderr: '' });
  });

  test('are found among broken files', async () => {
    const directory = directoryWith({
      'a.pem': '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n',
      'b.pem': readFileSync(hostCa.certFile, 'utf8'),
    });
    const variables = { SSL_CERT_FILE: join(directory, 'missing'), SSL_CERT_DIR: directory };
    expect(await get(store.url, PATIENT, variables)).toMatchObject({ code: 0, stderr: '' });
  });

  test("don't count beside a given CA", async () => {
    expect(await get(store.url, ['--cacert', otherCa.certFile, '--dial-timeout=4s'])).toMatchObject(
      UNTRUSTED,
    );
  });

  test.each(['etcd', 'etcdv3'])('verify the backend %s', async (backend) => {
    const result = await runConfetd(['--backend', backend, '--node', store.url, ...ONCE], {
      cwd: directoryWith(RESOURCE),
      env,
    });
    expect(result.code, result.stderr).toBe(0);
  });

  test.skipIf(!peers('redis-server'))('verify Redis', async () => {
    const port = await claimPort();
    const redis = await startRedis(
      ...['--tls-port', `${port}`, '--tls-auth-clients', 'no'],
      ...['--tls-cert-file', signed.certFile, '--tls-key-file', signed.keyFile],
    );
    onTestFinished(() => redis.stop());
    const cwd = directoryWith(RESOURCE);
    const daemon = start(['redis', '--node', `rediss://127.0.0.1:${port}`, '--watch', '--confdir', '.'], cwd);
    for (const value of ['1', '2']) {
      await redis.put('/a', value);
      await waitForFile(join(cwd, 'a'), (text) => text === value, { what: () => daemon.output });
    }
  });

  test('work with a client certificate, but admit no client', async () => {
    const { url, daemon } = await startStore('--client-cert-auth', '--trusted-ca-file', otherCa.certFile);
    onTestFinished(async () => {
      await daemon.kill();
    });
    const as = ({ certFile, keyFile }: Pair) => ['--cert', certFile, '--key', keyFile];
    const client = await certificates.issue('client', otherCa, 'IP:127.0.0.1');
    expect(await get(url, [...as(client), ...PATIENT])).toMatchObject({ code: 0 });
    const refused = await get(url, as(signed));
    expect(refused.code).toBe(1);
    expect(refused.stderr).not.toContain('not signed by a trusted CA');
  });

  test("don't verify a peer", async () => {
    const [peer, client] = [
      `https://127.0.0.1:${await claimPort()}`,
      `http://127.0.0.1:${await claimPort()}`,
    ];
    const args = [
      ...[
        '--no-render',
        '--data-dir',
        'data',
        '--name',
        'a',
        '--initial-cluster',
        `a=${peer},b=${store.url}`,
      ],
      ...['--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
      ...['--peer-cert-file', signed.certFile, '--peer-key-file', signed.keyFile],
    ];
    await start(args, scratch()).printed('not signed by a CA in --peer-trusted-ca-file');
  });

  test("lack a webhook's CA: the error recommends no flag of Node.js", async () => {
    const cwd = directoryWith({ 'conf.d/a.toml': `[[hook]]\nkeys = ["/a"]\nurl = "${store.url}"\n` });
    const daemon = await Daemon.start({ cwd, args: ['--confdir', '.'] });
    onTestFinished(async () => {
      await daemon.kill();
    });
    for (const command of ['wait --local', 'put /a 1'])
      await runConfetctl(['--endpoints', daemon.endpoint, ...PATIENT, ...command.split(' ')]);
    expect(await daemon.process.printed(/can't post to .*certificate.*\n/)).not.toContain('Node.js');
  });
});
