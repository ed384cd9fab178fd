import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:tls';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Child, run } from '../../support/child.ts';
import { claimPort, eventually, runConfetctl, scratch, spawnConfetd } from '../../support/daemon.ts';
import { REVOKES_4, REVOKES_NONE } from '../../support/fixtures/revocation-lists.ts';
import { peer } from '../../support/peers.ts';
import { Certificates, type Pair } from '../../unit/server/certificates.ts';

/** Tests etcd's TLS settings by their effect on real clients. */
let files: Certificates;
let ca: Pair;
let member: Pair;
let web: Pair;
let revoked: Pair;

beforeAll(async () => {
  files = await Certificates.create();
  ca = await files.authority('ca');
  member = await files.issue('member', ca, 'IP:127.0.0.1');
  web = await files.issue('web', ca, 'DNS:web.example');
  revoked = await files.issue('revoked', ca, 'IP:127.0.0.1');
  expect(new X509Certificate(readFileSync(revoked.certFile)).serialNumber).toBe('04');
});
afterAll(() => files.remove());

interface Started {
  readonly process: Child;
  readonly clientUrl: string;
  readonly peerUrl: string;
}

/** Starts a member, and resolves when it responds to a request with the member's own certificate. */
async function start(settings: Readonly<Record<string, string>>, flags: readonly string[] = []) {
  const clientUrl = `https://127.0.0.1:${await claimPort()}`;
  const peerUrl = `https://127.0.0.1:${await claimPort()}`;
  const env = {
    ETCD_LISTEN_CLIENT_URLS: clientUrl,
    ETCD_ADVERTISE_CLIENT_URLS: clientUrl,
    ETCD_LISTEN_PEER_URLS: peerUrl,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: peerUrl,
    ETCD_INITIAL_CLUSTER: `default=${peerUrl}`,
    ETCD_CERT_FILE: member.certFile,
    ETCD_KEY_FILE: member.keyFile,
    ETCD_PEER_CERT_FILE: member.certFile,
    ETCD_PEER_KEY_FILE: member.keyFile,
    ...settings,
  };
  const process = spawnConfetd(['--no-render', ...flags], { cwd: scratch(), env });
  const started: Started = { process, clientUrl, peerUrl };
  await eventually(async () => expect((await health(clientUrl, member)).stdout).toContain('true'), {
    timeoutMs: 30_000,
    what: () => process.output,
  });
  return started;
}

function health(url: string, { certFile, keyFile }: Pair, ...more: readonly string[]) {
  const flags = ['--cacert', ca.certFile, '--cert', certFile, '--key', keyFile];
  return run('curl', ['-sS', ...flags, ...more, `${url}/health`]);
}

test('an expired certificate causes one warning, even with a metrics port', async () => {
  const expired = await files.issue('expired', ca, 'IP:127.0.0.1', true);
  const url = `https://127.0.0.1:${await claimPort()}`;
  const process = spawnConfetd(['--no-render', '--data-dir', 'data', '--metrics-addr', '127.0.0.1:0'], {
    cwd: scratch(),
    env: {
      ETCD_LISTEN_CLIENT_URLS: url,
      ETCD_ADVERTISE_CLIENT_URLS: url,
      ETCD_LISTEN_PEER_URLS: 'http://127.0.0.1:0',
      ETCD_CERT_FILE: expired.certFile,
      ETCD_KEY_FILE: expired.keyFile,
    },
  });
  await eventually(() => expect(process.output).toContain('Starting metrics server'), {
    timeoutMs: 30_000,
    what: () => process.output,
  });
  expect(process.output.match(/--cert-file \S+ has expired/g)).toHaveLength(1);
}, 60_000);

test('only clients with an allowed name are served', async () => {
  const { process, clientUrl } = await start({
    ETCD_TRUSTED_CA_FILE: ca.certFile,
    ETCD_CLIENT_CERT_ALLOWED_HOSTNAME: '10.0.0.1,127.0.0.1',
  });
  const etcdctl = peer('etcdctl');
  if (etcdctl !== undefined) {
    const put = (pair: Pair) => {
      const flags = ['--cacert', ca.certFile, '--cert', pair.certFile, '--key', pair.keyFile];
      return run(etcdctl, ['--endpoints', clientUrl, '--command-timeout=1s', ...flags, 'put', 'a', 'b']);
    };
    expect((await put(member)).stdout).toBe('OK\n');
    expect((await put(web)).code).toBe(1);
  }
  expect((await health(clientUrl, web)).stdout).toBe('');
  await eventually(() =>
    expect(process.output).toContain(
      "the client's certificate is for CN=web, DNS:web.example, but only 10.0.0.1 or 127.0.0.1 is allowed",
    ),
  );
}, 60_000);

test('TLS versions and cipher suites follow the settings', async () => {
  const old = await start({
    ETCD_TLS_MAX_VERSION: 'TLS1.2',
    ETCD_CIPHER_SUITES: 'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384',
  });
  const handshake = async (url: string, ...flags: readonly string[]) => {
    const args = ['s_client', '-brief', ...flags, '-connect', new URL(url).host];
    const { stdout, stderr } = await run('openssl', args, { input: '' });
    return stdout + stderr;
  };
  const chosen = await handshake(old.clientUrl);
  expect(chosen).toContain('Protocol version: TLSv1.2');
  expect(chosen).toContain('Ciphersuite: ECDHE-ECDSA-AES256-GCM-SHA384');
  expect(await handshake(old.clientUrl, '-cipher', 'ECDHE-ECDSA-AES128-GCM-SHA256')).toContain('alert');
  expect(await handshake(old.peerUrl, '-tls1_3')).toContain('alert');
  const recent = await start({ ETCD_TLS_MIN_VERSION: 'TLS1.3' });
  expect(await handshake(recent.clientUrl, '-tls1_2')).toContain('alert');
}, 60_000);

test('metrics are served over TLS', async () => {
  const url = `https://127.0.0.1:${await claimPort()}`;
  await start({ ETCD_LISTEN_METRICS_URLS: url, ETCD_TRUSTED_CA_FILE: ca.certFile });
  expect((await health(url, web)).stdout).toBe('{"health":"true"}');
  expect((await run('curl', ['-sS', '--cacert', ca.certFile, `${url}/metrics`])).stdout).toBe('');
}, 60_000);

test('a revoked peer is rejected, even if it resumes a session', async () => {
  const crl = files.path('peers.pem');
  writeFileSync(crl, REVOKES_NONE);
  const { peerUrl, process } = await start({
    ETCD_PEER_TRUSTED_CA_FILE: ca.certFile,
    ETCD_PEER_CRL_FILE: crl,
  });
  const port = Number(new URL(peerUrl).port);
  const pem = {
    ca: readFileSync(ca.certFile),
    cert: readFileSync(revoked.certFile),
    key: readFileSync(revoked.keyFile),
  };
  /** Returns the member's response, and a session to resume. */
  const request = (session?: Buffer) =>
    new Promise<{ text: string; session: Buffer | undefined; resumed: boolean }>((resolve) => {
      let text = '';
      let latest: Buffer | undefined;
      let resumed = false;
      const socket = connect({ host: '127.0.0.1', port, ...pem, ...(session && { session }) }, () => {
        resumed = socket.isSessionReused();
        socket.write('GET /version HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n');
      });
      socket
        .on('session', (ticket) => {
          latest = ticket;
        })
        .on('data', (chunk) => {
          text += chunk.toString();
        })
        .on('error', () => {})
        .on('close', () => resolve({ text, session: latest, resumed }));
    });
  const before = await request();
  expect(before.text).toContain('this member has no peers');
  expect(await request(before.session)).toMatchObject({ resumed: true });
  writeFileSync(crl, REVOKES_4);
  expect((await request(before.session)).text).toBe('');
  expect((await request()).text).toBe('');
  await eventually(() => expect(process.output).toContain("the client's certificate 04 is revoked"));
}, 60_000);

test('members encrypt peer traffic with self-signed certificates', async () => {
  const ports = [await claimPort(), await claimPort()];
  const urls = ports.map((port) => `https://127.0.0.1:${port}`);
  const cluster = urls.map((url, at) => `m${at}=${url}`).join(',');
  const clients = await Promise.all(
    urls.map(async (url, at) => {
      const client = `http://127.0.0.1:${await claimPort()}`;
      const flags = ['--listen-client-urls', client, '--advertise-client-urls', client, '--peer-auto-tls'];
      const peers = ['--listen-peer-urls', url, '--initial-advertise-peer-urls', url];
      const more = ['--name', `m${at}`, '--initial-cluster', cluster, '--self-signed-cert-validity', '3'];
      spawnConfetd(['--no-render', ...flags, ...peers, ...more], { cwd: scratch() });
      return client;
    }),
  );
  await eventually(
    async () =>
      expect((await runConfetctl(['--endpoints', clients.join(), 'put', 'a', 'b'])).stdout).toBe('OK\n'),
    { timeoutMs: 30_000 },
  );
  const socket = connect({ port: ports[0], host: '127.0.0.1', rejectUnauthorized: false });
  await new Promise((resolve) => socket.once('secureConnect', resolve));
  const years = (Date.parse(socket.getPeerCertificate().valid_to) - Date.now()) / (365 * 24 * 3_600_000);
  socket.destroy();
  expect(years).toBeCloseTo(3, 1);
}, 60_000);

test('members present their own client certificates, and accept only the allowed names from each other', async () => {
  const ports = [await claimPort(), await claimPort()];
  const urls = ports.map((port) => `https://127.0.0.1:${port}`);
  const cluster = urls.map((url, at) => `m${at}=${url}`).join(',');
  const visitor = await files.issue('visitor', ca, 'DNS:visitor');
  const members = await Promise.all(
    urls.map(async (url, at) => {
      const client = `http://127.0.0.1:${await claimPort()}`;
      const flags = ['--listen-client-urls', client, '--advertise-client-urls', client];
      const peers = ['--listen-peer-urls', url, '--initial-advertise-peer-urls', url];
      const tls = ['--peer-cert-file', member.certFile, '--peer-key-file', member.keyFile];
      const presented = [
        '--peer-client-cert-file',
        visitor.certFile,
        '--peer-client-key-file',
        visitor.keyFile,
      ];
      const allowed = ['--peer-trusted-ca-file', ca.certFile, '--peer-cert-allowed-cn', 'member,visitor'];
      const own = ['--name', `m${at}`, '--initial-cluster', cluster];
      const all = ['--no-render', ...flags, ...peers, ...tls, ...presented, ...allowed, ...own];
      return { client, process: spawnConfetd(all, { cwd: scratch() }) };
    }),
  );
  const endpoints = members.map(({ client }) => client).join();
  await eventually(
    async () => expect((await runConfetctl(['--endpoints', endpoints, 'put', 'a', 'b'])).stdout).toBe('OK\n'),
    { timeoutMs: 30_000, what: () => members.map(({ process }) => process.output).join('\n') },
  );
  expect((await health(urls[0] ?? '', web)).stdout).toBe('');
  await eventually(() =>
    expect(members[0]?.process.output).toContain('but only CN member or CN visitor is allowed'),
  );
}, 60_000);

test('the history names the certificates of clients, also without --client-cert-auth', async () => {
  const { process, clientUrl } = await start({ ETCD_TRUSTED_CA_FILE: ca.certFile });
  const flags = [
    '--endpoints',
    clientUrl,
    '--cacert',
    ca.certFile,
    '--cert',
    web.certFile,
    '--key',
    web.keyFile,
  ];
  expect(await runConfetctl([...flags, 'put', 'a', '1'])).toMatchObject({ code: 0 });
  expect((await runConfetctl([...flags, 'history', 'a'])).stdout).toContain('  certificate web  ');
  await process.end('SIGTERM');
});
