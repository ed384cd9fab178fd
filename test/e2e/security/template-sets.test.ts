// Storing or previewing a template amounts to root on its hosts.

import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { expect, onTestFinished, test } from 'vitest';
import { RenderService, RenderWhyRequest } from '../../../src/proto/generated/render.ts';
import { confetctl } from '../../support/confetctl.ts';
import { claimPort, Daemon, directoryWith, runConfetd, scratch } from '../../support/daemon.ts';
import { Certificates } from '../../unit/server/certificates.ts';

const TEMPLATE = '/_templates/prod/web.tmpl';

/** Starts a member whose file lists the ports below `/web/`. */
async function start(...flags: readonly string[]) {
  const cwd = directoryWith({
    'conf.d/web.toml':
      '[template]\nsrc = "web.tmpl"\ndest = "web.conf"\nkeys = ["/web"]\ncheck_cmd = "! grep 666 {{.src}}"',
  });
  // Otherwise the file would be sensitive.
  chmodSync(cwd, 0o755);
  const args = ['--confdir', cwd, '--template-set=prod', '--bcrypt-cost=4', ...flags];
  const daemon = await Daemon.start({ cwd, args });
  onTestFinished(async () => {
    await daemon.stop();
  });
  const text = '{{range getvs "/web/*"}}port {{.}}\n{{end}}';
  expect(await daemon.confetctl('put', TEMPLATE, text)).toMatchObject({ code: 0 });
  expect(await daemon.confetctl('put', '--wait', '/web/a', '80')).toMatchObject({ code: 0 });
  return { daemon, dest: join(cwd, 'web.conf') };
}

test('narrow roles keep their abilities on a host with a set, and can propose no template', async () => {
  const { daemon, dest } = await start();
  const as = async (user: string, line: string, input = '') => {
    const argv = ['--endpoints', daemon.endpoint, '--user', `${user}:pw`, ...line.split(' ')];
    const { exitCode, stdout, stderr } = await confetctl(argv, input);
    return `${stdout}${stderr}exit ${exitCode}`;
  };
  const post = (path: string, body: object, headers = {}) =>
    fetch(`${daemon.url}/v3/${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
  const preview = async (name: string, key: string) => {
    const login = await post('auth/authenticate', { name, password: 'pw' });
    const { token } = JSON.parse(await login.text());
    const keys = ['/web/a', key].map((one) => ({ key: btoa(one), value: btoa('mine') }));
    return await (await post('render/preview', { keys }, { authorization: token })).text();
  };
  const aliases = ['_templates/', '//_templates/', '/./_templates/', '/web/../_templates/'];
  const roles = {
    ci: '--deploy /web/',
    server: '--register /web/',
    alias: `--deploy /web/ ${aliases.map((path) => `--deploy ${path}`).join(' ')}`,
    author: '--deploy /web/ --deploy /_templates/prod/',
  };
  for (const [name, flags] of Object.entries(roles)) {
    const warns = (await as('root', `role add ${name} ${flags}`)).includes('amounts to root');
    expect([name, warns]).toEqual([name, name === 'author']);
    await as('root', `user add ${name}:pw`);
    await as('root', `user grant-role ${name} ${name}`);
  }
  await as('root', 'user add root:pw');
  expect(await as('root', 'auth enable')).toMatch(/exit 0$/);

  for (const line of [`why ${dest}`, `pause ${dest}`, `resume ${dest}`, 'put --wait /web/a 81'])
    expect(await as('ci', line)).toMatch(/exit 0$/);
  expect(await as('ci', 'apply - --dry-run', '/web/a: "82"')).toContain('+port 82');
  expect(await as('ci', 'put --wait /web/a 666')).toMatch(/nothing was stored.*exit 1$/s);
  expect(await as('server', 'put --check /web/a 666')).toMatch(/web.conf.*exit 1$/s);
  for (const user of ['ci', 'server'])
    for (const flag of ['', '--check ', '--wait '])
      expect(await as(user, `put ${flag}${TEMPLATE} mine`)).toMatch(/permission denied.*exit 1$/s);
  expect(await preview('ci', TEMPLATE)).toContain('permission denied');

  for (const path of aliases) {
    expect(await preview('alias', `${path}prod/web.tmpl`)).toContain('+port mine');
    expect(await as('alias', `put ${path}prod/web.tmpl mine`)).toMatch(/exit 0$/);
  }
  expect(await as('ci', 'put --wait /web/a 83')).toMatch(/exit 0$/);
  expect(readFileSync(dest, 'utf8')).toBe('port 83\n');
  expect(await preview('author', TEMPLATE)).toContain('+mine');
}, 60_000);

test('without users, a client certificate sees diffs, and its port may have a set', async () => {
  const files = await Certificates.create();
  onTestFinished(() => files.remove());
  const ca = await files.authority('ca');
  const server = await files.issue('server', ca, 'DNS:localhost');
  const client = await files.issue('client', ca, 'DNS:client');
  const [plain, secure] = [await claimPort(), await claimPort()];
  const { daemon, dest } = await start(
    ...['--listen-client-http-urls', `https://0.0.0.0:${secure},http://127.0.0.1:${plain}`],
    ...['--cert-file', server.certFile, '--key-file', server.keyFile, '--trusted-ca-file', ca.certFile],
  );
  expect(await daemon.confetctl('put', '--wait', '/web/a', '81')).toMatchObject({ code: 0 });
  const tls = credentials.createSsl(
    readFileSync(ca.certFile),
    readFileSync(client.keyFile),
    readFileSync(client.certFile),
  );
  const diff = async (port: number, headers: Readonly<Record<string, string>> = {}) => {
    const channel = new Client(`localhost:${port}`, port === secure ? tls : credentials.createInsecure());
    onTestFinished(() => channel.close());
    const { path, requestSerialize, responseDeserialize } = RenderService.why;
    const [request, metadata] = [RenderWhyRequest.fromPartial({ dest }), Metadata.fromHttp2Headers(headers)];
    return await new Promise((resolve, reject) => {
      channel.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        metadata,
        (error, response) => (error ? reject(error) : resolve(response?.diff)),
      );
    });
  };
  expect(await diff(secure)).toContain('+port 81');
  expect(await diff(plain)).toBe('');
  for (const header of ['via', 'x-forwarded-for', 'grpcgateway-accept'])
    expect(await diff(secure, { [header]: 'proxy' })).toBe('');
}, 60_000);

test('a member whose port admits anybody refuses a set', async () => {
  const [clients, peers] = [`http://0.0.0.0:${await claimPort()}`, `http://127.0.0.1:${await claimPort()}`];
  const { code, stderr } = await runConfetd([
    ...['--template-set=prod', '--insecure-listen', '--confdir', scratch(), '--data-dir', scratch()],
    ...['--listen-client-urls', clients, '--advertise-client-urls', clients, '--listen-peer-urls', peers],
  ]);
  expect(stderr).toMatch(/--template-set: whoever reaches 0\.0\.0\.0:\d+ could/);
  expect(code).toBe(1);
}, 60_000);
