import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { connect, type IncomingHttpHeaders } from 'node:http2';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KVService, RangeRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { framed } from '../../../src/proto/grpc-framing.ts';
import { Child } from '../../support/child.ts';
import { confetctl, RunningCommand } from '../../support/confetctl.ts';
import {
  claimPort,
  eventually,
  scratch,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import { ROOT_ONLY } from '../../support/messages.ts';
import { eachStore } from '../../support/stores.ts';
import { freeLoopbackNetwork } from '../docs/terminal.ts';

const NO_USER = 'etcdserver: user name is empty';
const DENIED = /permission denied/;
const SLOW = ['--command-timeout', '60s', '--dial-timeout', '60s'];

// The host's certificate is that of the user `a`, who has the role root. The tests continue from each other.
describe.each(eachStore({ cheap: true }))('a proxy with a certificate, in front of $name', ({ etcd }) => {
  const directory = scratch();
  const certs = join(directory, 'certs/a');
  const address = `${freeLoopbackNetwork()}2`;
  const node = `https://${address}:2379`;
  const tls = [
    ...['--client-ca-keys', join(certs, 'ca.crt')],
    ...['--client-cert', join(certs, 'client.crt'), '--client-key', join(certs, 'client.key')],
  ];
  const [web, db] = [join(directory, 'web.conf'), join(directory, 'db.conf')];
  let store: Child;
  let proxy: Child;
  let url: string;
  let pageToken: string;

  const asHost = async (line: string) =>
    expect(
      await new RunningCommand(['--endpoints', node, ...tls, ...SLOW, ...line.split(' ')], {}, { readFile })
        .result,
    ).toMatchObject({
      exitCode: 0,
    });
  const viaProxy = (line: string) => confetctl(['--endpoints', url, ...SLOW, ...line.split(' ')]);
  const post = async (path: string, request: object, headers: Readonly<Record<string, string>> = {}) =>
    await (
      await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(request), headers })
    ).text();
  const signIn = async (name: string) => ({
    authorization: JSON.parse(await post('auth/authenticate', { name, password: 'pw' })).token,
    'confetd-user': name,
  });
  const proposal = (key: string, value: string) => ({ keys: [{ key: btoa(key), value: btoa(value) }] });

  beforeAll(async () => {
    await confetctl(['certs', 'init', '--dir', join(directory, 'certs'), `a=${address}`]);
    const config = ['--config-file', 'confetd.yml'];
    store =
      etcd === undefined
        ? spawnConfetd([...config, '--no-render', '--bcrypt-cost', '4'], { cwd: certs })
        : new Child(etcd, config, { cwd: certs });
    await asHost('put /web/port 80');
    await asHost('put /db/password hidden');
    const resource = (name: string) =>
      `[[template]]\nsrc = "${name}.tmpl"\ndest = "${directory}/${name}.conf"\nkeys = ["/${name}"]\ncheck_cmd = "! grep odd {{.src}}"\n`;
    writeFiles(directory, {
      // Only the permissions are to hide the file with the password.
      'conf.d/all.toml': `${resource('web')}${resource('db')}sensitive = false\n`,
      'templates/web.tmpl': '{{getv "/web/port"}} {{getv "/web/extra" ""}}\n',
      'templates/db.tmpl': '{{getv "/db/password"}}\n',
    });
    url = `http://127.0.0.1:${await claimPort()}`;
    proxy = spawnConfetd(
      [
        ...['--backend', 'etcdv3', '--node', node, ...tls, '--proxy', 'on', '--listen-client-urls', url],
        ...['--demo', '--confdir', directory, '--state-dir', scratch()],
      ],
      { cwd: directory },
    );
    await proxy.printed('#token=');
    pageToken = /#token=(\w+)/.exec(proxy.stdout)?.[1] ?? '';
  }, 90_000);
  afterAll(async () => {
    await proxy?.end('SIGTERM');
    await store?.end('SIGKILL');
  });

  test("without users, whoever may write keys may check them, and only the page's token gets previews", async () => {
    expect(await post('render/check', proposal('/web/port', 'odd'))).toContain('"FAILED"');
    expect(await viaProxy('put --check /web/port odd')).toMatchObject({
      exitCode: 1,
      stdout: expect.stringContaining('check FAILED'),
    });
    const preview = (token: string) =>
      post('render/preview', proposal('/web/port', '81'), { 'confetd-page-token': token });
    expect(await preview('wrong')).toContain('it requires users');
    expect(await preview(pageToken)).toContain('+81');
    const claimed = { authorization: 'any', 'confetd-user': 'root' };
    expect(await post('render/preview', proposal('/web/port', '81'), claimed)).toContain('it requires users');
  });

  test("a caller without a token never acts as the user of the host's certificate", async () => {
    for (const line of [
      ...['user add root:pw', 'role add root', 'user grant-role root root'],
      ...['user add a --no-password', 'user grant-role a root'],
      ...['role add web', 'role grant-permission web readwrite /web/ --prefix'],
      'role grant-permission web read /_confetd/ --prefix',
      ...['user add alice:pw', 'user grant-role alice web', 'auth enable'],
    ])
      await asHost(line);
    for (const line of ['get /db/password', 'put /db/password x', 'user list', 'history /db/password'])
      expect((await viaProxy(line)).stderr, line).toContain(NO_USER);
    expect(await viaProxy('watch --rev 1 /db/password')).toMatchObject({
      stdout: expect.not.stringContaining('hidden'),
    });

    const key = btoa('/db/password');
    for (const headers of [{}, { 'confetd-page-token': pageToken }, { 'confetd-user': 'a' }]) {
      for (const path of ['kv/range', 'history/changes'])
        expect(await post(path, { key }, headers), path).toContain(NO_USER);
      for (const path of ['render/status', 'render/pause', 'render/check', 'render/preview'])
        expect(await post(path, proposal('/db/password', 'x'), headers), path).toContain(NO_USER);
    }

    const session = connect(url);
    const { path, requestSerialize } = KVService.range;
    for (const metadata of [{ token: '' }, { authorization: '' }, { token: 'é' }, { token: ['', ''] }]) {
      const call = session.request({
        ...{ ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' },
        ...metadata,
      });
      call.end(framed(requestSerialize(RangeRequest.fromPartial({ key: Buffer.from('/db/password') }))));
      const messages: unknown[] = [];
      for (const event of ['response', 'trailers'])
        call.on(event, (headers: IncomingHttpHeaders) => messages.push(headers['grpc-message']));
      await once(call.resume(), 'close');
      expect(messages).toContain(NO_USER);
    }
    session.destroy();

    // The renderer is still that user.
    await asHost('put /web/port 82');
    await waitForFile(web, (text) => text.startsWith('82'), { what: () => proxy.output });
  });

  test('a user sees, checks and controls only the files of its own keys', async () => {
    const asAlice = (line: string) => viaProxy(`--user alice:pw ${line}`);
    expect((await asAlice('get /db/password')).stderr).toMatch(DENIED);
    const { stdout: status } = await asAlice('status --local');
    expect([status.includes('web.conf'), status.includes('db.conf')]).toEqual([true, false]);
    expect((await asAlice('put --check /web/port odd')).stdout).toContain('check FAILED');
    expect((await asAlice('put --wait /web/port 83')).stderr).toMatch(/nothing was stored.*add --local/s);
    expect(await asAlice('put --check --wait --local /web/port 83')).toMatchObject({ exitCode: 0 });
    expect(readFileSync(web, 'utf8')).toBe('83 \n');
    expect((await asAlice('history /web/port')).stdout).toContain('"82"');
    for (const action of ['pause', 'resume'])
      expect(await asAlice(`${action} ${web}`)).toMatchObject({ exitCode: 0 });

    const alice = await signIn('alice');
    expect(await post('render/why', { dest: web, texts: true }, alice)).toContain(btoa('83 \n'));
    expect(await post('render/preview', proposal('/web/port', '84'), alice)).toContain('+84');
    for (const headers of [alice, { ...alice, 'confetd-user': 'root' }, { ...alice, 'confetd-user': '' }]) {
      for (const method of ['why', 'pause', 'accept', 'retry'])
        expect(await post(`render/${method}`, { dest: db }, headers), method).toMatch(DENIED);
      for (const method of ['check', 'preview'])
        expect(await post(`render/${method}`, proposal('/db/password', 'x'), headers), method).toMatch(
          DENIED,
        );
      expect(await post('history/changes', { key: btoa('/db/password') }, headers)).toMatch(DENIED);
    }
    expect(await post('render/status', {}, { ...alice, authorization: 'wrong.1' })).toContain(
      'invalid auth token',
    );
    expect(await post('render/why', { dest: db, texts: true }, await signIn('root'))).toContain(
      btoa('hidden\n'),
    );
  });

  test("a file is hidden once it contains a key outside the user's permissions, or they are revoked", async () => {
    const alice = await signIn('alice');
    const why = () => post('render/why', { dest: web }, alice);
    await asHost('put web/extra other');
    expect(await why()).toMatch(DENIED);
    await asHost('del web/extra');
    expect(await why()).not.toMatch(DENIED);
    await asHost('role revoke-permission web /web/ --prefix');
    expect(await why()).toMatch(DENIED);
  });

  test("while the store is down, only the host's own account sees the files", async () => {
    const root = await signIn('root');
    await store.end('SIGKILL');
    await eventually(async () => expect((await viaProxy('status --local')).stdout).toContain('db.conf'));
    expect(JSON.parse(await post('render/status', {}, root))).toMatchObject({ hidden: 2 });
    expect(await post('render/check', proposal('/web/port', '1'), root)).toContain("can't ask its cluster");
    expect(await post('render/pause', { dest: db }, root)).toContain(ROOT_ONLY);
  });
});
