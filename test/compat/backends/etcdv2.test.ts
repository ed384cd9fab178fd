import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { Child, run } from '../../support/child.ts';
import { confdir, confetd, daemonIn, KEYS_LOST, rendered } from '../../support/confd-directory.ts';
import { claimPort, scratch } from '../../support/daemon.ts';
import { type RealEtcd, startEtcdProgram } from '../../support/etcd.ts';
import { NEEDS_CLIENT_CERTIFICATE, UNTRUSTED_CERTIFICATE } from '../../support/messages.ts';
import { confd, etcdWithV2 } from '../../support/peers.ts';
import { Certificates } from '../../unit/server/certificates.ts';
import { Rpc } from '../etcd/rpc.ts';
import { startServer } from '../etcd/servers.ts';

const program = etcdWithV2();
const release = confd();

async function v2(
  { endpoint }: Pick<RealEtcd, 'endpoint'>,
  method: string,
  path: string,
  body?: URLSearchParams | object,
) {
  const form = body instanceof URLSearchParams ? body : (JSON.stringify(body) ?? null);
  const headers = body instanceof URLSearchParams ? {} : { 'content-type': 'application/json' };
  await (await fetch(`http://${endpoint}/v2/${path}`, { method, body: form, headers })).text();
}
const set = (server: Pick<RealEtcd, 'endpoint'>, key: string, value: string) =>
  v2(server, 'PUT', `keys${key}`, new URLSearchParams({ value }));

async function putV3({ endpoint }: RealEtcd, key: string, value: string): Promise<void> {
  const rpc = new Rpc(endpoint);
  await rpc.put(key, value);
  rpc.close();
}

/** Runs confetd with -onetime on a file that contains `before`. Returns the exit code, the file and the log. */
async function runOnce(args: readonly string[], env = {}, files = {}) {
  const directory = confdir('', { 'app.out': 'before', ...files });
  const { code, stderr } = await confetd(directory, [...args, '-onetime'], env);
  return { code, text: rendered(directory), stderr };
}
const failedWith = (reason: RegExp) => ({ code: 1, text: 'before', stderr: expect.stringMatching(reason) });
const node = ({ endpoint }: Pick<RealEtcd, 'endpoint'>) => ['-node', `http://${endpoint}`];

async function startDedicatedEtcd(...flags: readonly string[]): Promise<RealEtcd> {
  const etcd = await startEtcdProgram(program ?? '', ...flags);
  onTestFinished(() => etcd.stop());
  return etcd;
}

describe.skipIf(program === undefined)('-backend etcd', { timeout: 60_000 }, () => {
  let etcd: RealEtcd;
  beforeAll(async () => {
    etcd = await startEtcdProgram(program ?? '', '--enable-v2');
    await putV3(etcd, '/both/app/a', 'v3');
    await set(etcd, '/both/app/a', 'v2');
    await putV3(etcd, '/only3/app/a', 'v3');
  });
  afterAll(() => etcd?.stop());
  beforeEach(() => set(etcd, '/app/a', '1'));

  test('reads v2 keys, whether a flag, a variable, confd.toml or only -node selects it', async () => {
    const expected = { code: 0, text: 'a=1 \n' };
    expect(await runOnce(['-backend', 'etcd', '-node', '127.0.0.1:1', ...node(etcd)])).toMatchObject(
      expected,
    );
    expect(await runOnce(node(etcd))).toMatchObject(expected);
    expect(
      await runOnce([], { CONFD_BACKEND: 'etcd', ETCDCTL_PEERS: `http://${etcd.endpoint}` }),
    ).toMatchObject(expected);
    const toml = `backend = "etcd"\nnodes = ["http://${etcd.endpoint}"]`;
    expect(await runOnce(['-config-file', 'confd.toml'], {}, { 'confd.toml': toml })).toMatchObject(expected);
  });

  test("prefers v2 where both have keys; the fork's form and etcdv3 read v3", async () => {
    const commonArgs = ['-prefix', '/both', ...node(etcd)];
    expect((await runOnce(['-backend', 'etcd', ...commonArgs])).text).toBe('a=v2 \n');
    expect((await runOnce(['etcd', ...commonArgs])).text).toBe('a=v3 \n');
    expect((await runOnce(['-backend', 'etcdv3', ...commonArgs])).text).toBe('a=v3 \n');
  });

  test('writes no file if the keys are only in v3, or nowhere', async () => {
    expect(await runOnce(['-prefix', '/only3', ...node(etcd)])).toEqual(
      failedWith(/in the v3 API.*--backend etcdv3/),
    );
    expect(await runOnce(['-prefix', '/none', ...node(etcd)])).toEqual(
      failedWith(/Key not found \(\/none\/app\)/),
    );
    await daemonIn(confdir(), ['-prefix', '/only3', ...node(etcd)]).printed('--backend etcdv3');
  });

  test.skipIf(release === undefined).each(['/odd', '/both', '/only3', '/none', '/empty'])(
    'renders %s like confd 0.16.0',
    async (prefix) => {
      for (const key of ['_hidden', 'b c', 'deep/x', 'é']) await set(etcd, `/odd/app/${key}`, key);
      await v2(etcd, 'PUT', 'keys/empty/app?dir=true');
      const args = ['-prefix', prefix, ...node(etcd)];
      const directory = confdir('', { 'app.out': 'before' });
      const { code } = await run(release ?? '', [...args, '-onetime', '-confdir', directory]);
      // Unlike confd, confetd doesn't empty an existing file unless it is told that the keys are right.
      if (prefix === '/empty') {
        expect(await runOnce(args)).toEqual(failedWith(/--accept-source/));
        args.push('-accept-source');
      }
      expect(await runOnce(args)).toMatchObject({ code, text: rendered(directory) });
    },
  );

  test('a daemon watches, applies deletions, and keeps the file when etcd restarts empty', async () => {
    const server = await startDedicatedEtcd('--enable-v2');
    await set(server, '/app/a', '1');
    const directory = confdir();
    const daemon = daemonIn(directory, [...node(server), '-retry-max-delay=200ms']);
    await daemon.renders('a=1 \n');
    await v2(server, 'DELETE', 'keys/app?recursive=true');
    await daemon.renders('\n');
    await set(server, '/app/b', '2');
    await daemon.renders('b=2 \n');
    await server.restart({ token: 'first' });
    await daemon.printed(KEYS_LOST);
    expect(rendered(directory)).toBe('b=2 \n');
    await set(server, '/app/c', '3');
    await daemon.renders('c=3 \n');
    expect((await daemon.end('SIGTERM')).code).toBe(0);
  });

  test('falls back to v3 without the v2 API, unless v3 is empty; prefers a node that has v2', async () => {
    const server = await startDedicatedEtcd();
    expect(await runOnce(node(server))).toEqual(failedWith(/no v2 API.*--enable-v2.*--backend etcdv3/));
    const daemon = daemonIn(confdir(), [...node(server), '-retry-max-delay=200ms']);
    await daemon.printed('no v2 API');
    await putV3(server, '/app/a', 'v3');
    await daemon.renders('a=v3 \n');
    expect((await runOnce(node(server))).text).toBe('a=v3 \n');
    expect((await runOnce([...node(server), ...node(etcd)])).text).toBe('a=1 \n');
  });

  test('authenticates, and never falls back to v3 when access is denied', async () => {
    const server = await startDedicatedEtcd('--enable-v2');
    await set(server, '/app/a', '1');
    await putV3(server, '/app/a', 'v3');
    await v2(server, 'PUT', 'auth/users/root', { user: 'root', password: 'p' });
    await v2(server, 'PUT', 'auth/roles/guest', { role: 'guest' });
    await v2(server, 'PUT', 'auth/enable');
    expect(await runOnce(node(server))).toEqual(failedWith(/status 401.*set --username/));
    const login = ['-basic-auth', '-username', 'root', '-password', 'p'];
    expect((await runOnce([...node(server), ...login])).text).toBe('a=1 \n');
  });

  test('uses TLS, and says which certificate is the problem', async () => {
    const files = await Certificates.create();
    onTestFinished(() => files.remove());
    const authority = await files.authority('authority');
    const pair = await files.issue('both', authority, 'IP:127.0.0.1');
    const port = await claimPort();
    const plain = await claimPort();
    const server = new Child(program ?? '', [
      ...[
        '--enable-v2',
        '--data-dir',
        scratch(),
        '--listen-peer-urls',
        `http://127.0.0.1:${await claimPort()}`,
      ],
      ...['--listen-client-urls', `https://127.0.0.1:${port},http://127.0.0.1:${plain}`],
      ...['--advertise-client-urls', `https://127.0.0.1:${port}`, '--client-cert-auth'],
      ...['--cert-file', pair.certFile, '--key-file', pair.keyFile, '--trusted-ca-file', authority.certFile],
    ]);
    await server.printed('serving insecure client requests');
    await set({ endpoint: `127.0.0.1:${plain}` }, '/app/a', '1');
    const address = ['-node', `https://127.0.0.1:${port}`];
    const ca = ['-client-ca-keys', authority.certFile];
    const client = ['-client-cert', pair.certFile, '-client-key', pair.keyFile];
    expect((await runOnce([...address, ...ca, ...client])).text).toBe('a=1 \n');
    expect(await runOnce(address)).toEqual(
      failedWith(
        new RegExp(String.raw`${UNTRUSTED_CERTIFICATE}.*--client-ca-keys must contain its certificate\n`),
      ),
    );
    expect(await runOnce([...address, ...ca])).toEqual(failedWith(new RegExp(NEEDS_CLIENT_CERTIFICATE)));
    await server.end('SIGKILL');
  });
});

test('-backend etcd reads confetd through v3, which has the keys of v2 too', async () => {
  const server = await startServer('confetd');
  onTestFinished(() => server.stop());
  expect(await runOnce([...node(server), '-accept-source'])).toMatchObject({ code: 0, text: '\n' });
  // A listing of the v2 API would leave this key out.
  await set(server, '/app/_a', '1');
  expect((await runOnce(node(server))).text).toBe('_a=1 \n');
});
