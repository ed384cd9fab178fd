import { X509Certificate } from 'node:crypto';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import https from 'node:https';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Child, run } from '../../support/child.ts';
import {
  claimPort,
  eventually,
  runConfetctl,
  scratch,
  spawnConfetctl,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import { REVOKES_4, REVOKES_NONE } from '../../support/fixtures/revocation-lists.ts';
import { NEEDS_CLIENT_CERTIFICATE, UNTRUSTED_CERTIFICATE } from '../../support/messages.ts';
import { etcdctlWithApi2, etcdWithV2, peer } from '../../support/peers.ts';
import { Certificates, type Pair } from '../../unit/server/certificates.ts';

let files: Certificates;
let ca: Pair;
let server: Pair;
let client: Pair;
let revoked: Pair;
let expired: Pair;
let foreign: Pair;
let crl: string;
let member: Child;
let plainUrl: string;
let url: string;
let peerUrl: string;

beforeAll(async () => {
  files = await Certificates.create();
  ca = await files.authority('ca');
  server = await files.issue('server', ca, 'IP:127.0.0.1');
  client = await files.issue('client', ca, 'DNS:client');
  revoked = await files.issue('revoked', ca, 'DNS:client');
  expect(new X509Certificate(readFileSync(revoked.certFile)).serialNumber).toBe('04');
  expired = await files.issue('expired', ca, 'DNS:client', true);
  foreign = await files.issue('foreign', await files.authority('other'), 'DNS:client');
  crl = files.path('crl.pem');
  writeFileSync(crl, REVOKES_4);
  const [plain, secure, forPeers] = [await claimPort(), await claimPort(), await claimPort()];
  plainUrl = `http://127.0.0.1:${plain}`;
  url = `https://127.0.0.1:${secure}`;
  peerUrl = `http://127.0.0.1:${forPeers}`;
  member = spawnConfetd([
    ...['--data-dir', join(scratch(), 'data'), '--no-render'],
    ...['--listen-client-urls', `${plainUrl},${url}`, '--advertise-client-urls', url],
    ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
    ...['--initial-cluster', `default=${peerUrl}`, ...ownFlags(), '--client-crl-file', crl],
  ]);
  await eventually(async () => expect((await fetch(`${plainUrl}/health`)).status).toBe(200), {
    timeoutMs: 60_000,
    what: () => member.output,
  });
}, 90_000);
afterAll(() => files.remove());

function ownFlags(): readonly string[] {
  return ['--cert-file', server.certFile, '--key-file', server.keyFile, '--trusted-ca-file', ca.certFile];
}

function tlsFlags({ certFile, keyFile }: Pair): readonly string[] {
  return ['--cacert', ca.certFile, '--cert', certFile, '--key', keyFile];
}

const etcdctl34 = etcdctlWithApi2();
const etcdctl36 = peer('etcdctl');
const CLIENTS = [
  ['etcdctl 3.4', etcdctl34],
  ['etcdctl 3.6', etcdctl36],
  ['confetctl', 'confetctl'],
] as const;

describe.each(CLIENTS)('%s', (name, program = '') => {
  const call = async (...args: readonly string[]) => {
    const all = ['--endpoints', url, '--command-timeout=2s', ...args];
    const env = { ETCDCTL_API: '3' };
    return await (name === 'confetctl' ? runConfetctl(all, { env }) : run(program, all, { env }));
  };

  test.skipIf(program === '')('reads and writes with a certificate', async () => {
    expect(await call(...tlsFlags(client), 'put', '/a', name)).toMatchObject({ code: 0, stdout: 'OK\n' });
    expect((await call(...tlsFlags(client), 'get', '/a')).stdout).toBe(`/a\n${name}\n`);
  });

  test.skipIf(program === '')(
    'is rejected without a certificate, or with an invalid one',
    async () => {
      const invalid = [['--cacert', ca.certFile], tlsFlags(expired), tlsFlags(foreign), tlsFlags(revoked)];
      const results = await Promise.all(invalid.map((flags) => call(...flags, 'get', '/a')));
      expect(results.map(({ code, stdout }) => [code, stdout])).toEqual(invalid.map(() => [1, '']));
    },
    30_000,
  );
});

test('API 2 is served over TLS, also to clients that offer HTTP/2', async () => {
  const curl = (...args: readonly string[]) => run('curl', ['-sS', ...tlsFlags(client), ...args]);
  const { stdout } = await curl('-X', 'PUT', `${url}/v2/keys/b`, '-d', 'value=1');
  expect(stdout).toContain('"node":{"key":"/b","value":"1"');
  expect((await curl('--http2', `${url}/health`)).stdout).toBe('{"health":"true"}');
  const flags = ['--ca-file', ca.certFile, '--cert-file', client.certFile, '--key-file', client.keyFile];
  const env = { ETCDCTL_API: '2' };
  const get = ['--endpoints', url, ...flags, 'get', '/b'];
  expect((await runConfetctl(get, { env })).stdout).toBe('1\n');
  if (etcdctl34 !== undefined) expect((await run(etcdctl34, get, { env })).stdout).toBe('1\n');
});

test("confetctl explains why it can't connect", async () => {
  const get = async (...flags: readonly string[]) =>
    (await runConfetctl(['--endpoints', url, ...flags, 'get', '/a'])).stderr;
  expect(await get('--cacert', ca.certFile)).toContain(`the server ${NEEDS_CLIENT_CERTIFICATE}`);
  expect(await get('--cacert', foreign.certFile)).toContain(`is ${UNTRUSTED_CERTIFICATE}`);
  const own = ['--cert', client.certFile, '--key', client.keyFile];
  expect(await get('--insecure-skip-tls-verify', ...own)).toBe('');
});

test('the log explains why clients are rejected, at most once per second', async () => {
  await eventually(async () => {
    await runConfetctl(['--endpoints', url, ...tlsFlags(revoked), '--command-timeout=1s', 'get', '/a']);
    expect(member.output).toMatch(/rejected a TLS connection: the client's certificate 04 is revoked/);
  });
  const times = [...member.output.matchAll(/"time":(\d+).*rejected a TLS connection/g)].map(([, ms]) =>
    Number(ms),
  );
  for (const [at, ms] of times.slice(1).entries()) expect(ms - (times[at] ?? 0)).toBeGreaterThanOrEqual(990);
});

test('renewed certificates and revocation lists take effect without closing connections', async () => {
  const { certFile, keyFile } = client;
  const pem = { ca: readFileSync(ca.certFile), cert: readFileSync(certFile), key: readFileSync(keyFile) };
  const serial = () =>
    new Promise<string>((resolve, reject) => {
      const socket = connect({ host: '127.0.0.1', port: Number(new URL(url).port), ...pem }, () => {
        resolve(socket.getPeerCertificate().serialNumber);
        socket.destroy();
      }).on('error', reject);
    });
  const waiting = new Promise<string>((resolve, reject) => {
    https
      .get(`${url}/v2/keys/renewed?wait=true`, { ...pem, agent: false }, (response) => {
        response.setEncoding('utf8').on('data', resolve);
      })
      .on('error', reject);
  });
  const before = await serial();
  server = await files.issue('server', ca, 'IP:127.0.0.1');
  writeFileSync(crl, REVOKES_NONE);
  const after = await serial();
  expect(after).not.toBe(before);
  expect(after).toBe(new X509Certificate(readFileSync(server.certFile)).serialNumber);
  const put = ['--endpoints', url, ...tlsFlags(revoked), 'put', '/renewed', 'yes'];
  expect((await runConfetctl(put)).stdout).toBe('OK\n');
  expect(await waiting).toContain('"value":"yes"');
});

/** Creates a directory with a resource that renders the key /a to the file `out`. */
function rendering(): string {
  const directory = scratch();
  writeFiles(directory, {
    'etc/conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${join(directory, 'out')}"\nkeys = ["/a"]\n`,
    'etc/templates/a.tmpl': 'a={{getv "/a"}}\n',
  });
  return directory;
}

test('a proxy serves TLS, and its renderer reads through it', async () => {
  const directory = rendering();
  const proxyUrl = `https://127.0.0.1:${await claimPort()}`;
  const proxy = spawnConfetd([
    ...['--proxy', 'on', '--data-dir', join(directory, 'data'), '--confdir', join(directory, 'etc')],
    ...['--listen-client-urls', proxyUrl, '--initial-cluster', `default=${peerUrl}`, ...ownFlags()],
  ]);
  const what = (): string => proxy.output;
  await eventually(
    async () => {
      const put = await runConfetctl(['--endpoints', proxyUrl, ...tlsFlags(client), 'put', '/a', 'proxied']);
      expect(put.stdout).toBe('OK\n');
    },
    { timeoutMs: 30_000, what },
  );
  await waitForFile(join(directory, 'out'), (text) => text === 'a=proxied\n', { timeoutMs: 30_000, what });
}, 70_000);

const etcd34 = etcdWithV2();

test.skipIf(etcd34 === undefined)(
  'a proxy without a certificate forwards to etcd 3.4, with and without TLS',
  async () => {
    const [plain, secure] = [
      `http://127.0.0.1:${await claimPort()}`,
      `https://127.0.0.1:${await claimPort()}`,
    ];
    const etcd = new Child(etcd34 ?? '', [
      ...[
        '--data-dir',
        join(scratch(), 'etcd'),
        '--listen-peer-urls',
        `http://127.0.0.1:${await claimPort()}`,
      ],
      ...['--listen-client-urls', `${plain},${secure}`, '--advertise-client-urls', plain],
      ...['--cert-file', server.certFile, '--key-file', server.keyFile],
    ]);
    onTestFinished(async () => {
      await etcd.end('SIGKILL');
    });
    await etcd.printed('ready to serve client requests');
    for (const node of [plain, secure]) {
      const proxyUrl = `http://127.0.0.1:${await claimPort()}`;
      await spawnConfetd([
        ...['--backend', 'etcdv3', '--node', node, '--proxy', 'on', '--confdir', scratch()],
        ...['--listen-client-urls', proxyUrl, ...(node === secure ? ['--client-ca-keys', ca.certFile] : [])],
      ]).printed('serving clients');
      const put = await runConfetctl(['--endpoints', proxyUrl, 'put', '/a', '1']);
      expect(put, node).toMatchObject({ stdout: 'OK\n', stderr: '' });
    }
  },
  70_000,
);

test('a daemon without a member reads from the member over TLS, with a certificate of its own', async () => {
  const directory = rendering();
  await runConfetctl(['--endpoints', url, ...tlsFlags(client), 'put', '/a', 'sourced']);
  const ownUrl = `https://127.0.0.1:${await claimPort()}`;
  const daemon = spawnConfetd([
    ...['--backend', 'etcdv3', '--node', url, '--client-ca-keys', ca.certFile],
    ...['--client-cert', client.certFile, '--client-key', client.keyFile],
    ...['--confdir', join(directory, 'etc'), '--state-dir', join(directory, 'state')],
    ...['--listen-client-urls', ownUrl, '--auto-tls'],
  ]);
  const what = (): string => daemon.output;
  await waitForFile(join(directory, 'out'), (text) => text === 'a=sourced\n', { timeoutMs: 30_000, what });
  const status = ['--endpoints', ownUrl, 'status', '--local', '--cacert'];
  const certificate = join(directory, 'state/fixtures/client/cert.pem');
  expect((await runConfetctl([...status, certificate])).stdout).toContain(`connected to ${url}`);
  expect(daemon.output).not.toContain('Deprecation');
}, 70_000);

test('a daemon warns about the certificate that it connects with', async () => {
  const daemon = spawnConfetd([
    ...['--backend', 'etcdv3', '--node', url, '--client-ca-keys', ca.certFile],
    ...['--client-cert', expired.certFile, '--client-key', expired.keyFile],
    ...['--confdir', join(rendering(), 'etc')],
  ]);
  await daemon.printed(`--client-cert ${expired.certFile} has expired, so`);
  expect(await daemon.end('SIGTERM')).toMatchObject({ code: 0 });
}, 70_000);

test('running commands of confetctl reconnect with their renewed certificate', async () => {
  const directory = scratch();
  const own = { certFile: join(directory, 'client.crt'), keyFile: join(directory, 'client.key') };
  const install = ({ certFile, keyFile }: Pair): void => {
    copyFileSync(certFile, own.certFile);
    copyFileSync(keyFile, own.keyFile);
  };
  const [plain, secure] = [`http://127.0.0.1:${await claimPort()}`, `https://127.0.0.1:${await claimPort()}`];
  const flags = [
    ...['--data-dir', join(directory, 'data'), '--no-render', ...ownFlags()],
    ...['--listen-client-urls', `${plain},${secure}`, '--advertise-client-urls', secure],
    ...['--listen-peer-urls', `http://127.0.0.1:${await claimPort()}`],
  ];
  const first = spawnConfetd(flags);
  await first.printed('serving clients');
  install(revoked);
  const connection = ['--endpoints', secure, '--dial-timeout=30s', ...tlsFlags(own)];
  const watch = spawnConfetctl([...connection, 'watch', '--rev=1', '/renewal']);
  const register = spawnConfetctl([...connection, 'register', '/renewal', '10.0.0.1:80']);
  await watch.printed('PUT');
  install(client);
  await first.end('SIGKILL');
  // From now on, the first certificate is rejected.
  writeFileSync(crl, REVOKES_4);
  await spawnConfetd([...flags, '--client-crl-file', crl]).printed('serving clients');
  await runConfetctl(['--endpoints', plain, '--dial-timeout=30s', 'del', '/renewal']);
  await watch.printed(/DELETE.*PUT/s);
  await Promise.all([watch.end('SIGKILL'), register.end('SIGKILL')]);
}, 90_000);
