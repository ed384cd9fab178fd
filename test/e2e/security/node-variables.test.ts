// Variables that are meant for another Node.js program, such as the application in the same container.
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join, resolve } from 'node:path';
import type { TlsOptions } from 'node:tls';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Child, run } from '../../support/child.ts';
import {
  Daemon,
  runConfetctl,
  runConfetd,
  scratch,
  spawnConfetd,
  waitForFile,
  withArguments,
  writeFiles,
} from '../../support/daemon.ts';
import { CONFETD, inShell, NPM_CONFETD } from '../../support/programs.ts';
import { Certificates, type Pair } from '../../unit/server/certificates.ts';

const SECRET = 'harmless-secret';
const DEBUGGING = {
  NODE_DEBUG: 'http,https,http2,net,tls,stream,child_process,worker,execa',
  NODE_DEBUG_NATIVE: 'http2session,http2stream,tlswrap',
  DEBUG: '*',
  GRPC_TRACE: 'all',
  GRPC_VERBOSITY: 'DEBUG',
  LOG_TOKENS: '1',
  LOG_STREAM: '1',
};
const ALL = { ...DEBUGGING, NODE_TLS_REJECT_UNAUTHORIZED: '0', NODE_OPTIONS: '--tls-min-v1.0' };
const LINES = Object.entries(ALL).map(([name, value]) => `${name}=${value}`);

let certificates: Certificates;
let ca: Pair;
let otherCa: Pair;
let server: Pair;

beforeAll(async () => {
  certificates = await Certificates.create();
  ca = await certificates.authority('ca');
  otherCa = await certificates.authority('other');
  server = await certificates.issue('server', ca, 'IP:127.0.0.1');
});
afterAll(() => certificates.remove());

function confdir(template: string, settings = ''): string {
  const cwd = scratch();
  writeFiles(cwd, {
    'templates/a.tmpl': template,
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${cwd}/a"\nkeys = ["/"]\n${settings}`,
  });
  return cwd;
}

/** A Consul with one key. Returns the flags that read from it, and the tokens that it has received. */
async function consul(tls: TlsOptions = {}) {
  const tokens: unknown[] = [];
  const pem = { cert: readFileSync(server.certFile), key: readFileSync(server.keyFile) };
  const listener = createServer({ ...pem, ...tls }, ({ headers }, response) => {
    tokens.push(headers['x-consul-token']);
    response.setHeader('x-consul-index', '1').end(JSON.stringify([{ Key: 'a', Value: btoa(SECRET) }]));
  }).listen(0, '127.0.0.1');
  await once(listener, 'listening');
  onTestFinished(() => listener.close().closeAllConnections());
  const url = `https://127.0.0.1:${(listener.address() as AddressInfo).port}`;
  return { tokens, flags: ['--backend', `consul=${url}`, '--auth-token', SECRET, '--confdir', '.'] };
}

test("they don't make it trust another CA than the one that was named", async () => {
  const { tokens, flags } = await consul();
  const args = [...flags, '--onetime', '--retry-max-attempts=1', '--client-ca-keys', otherCa.certFile];
  const env = {
    NODE_TLS_REJECT_UNAUTHORIZED: '0',
    NODE_EXTRA_CA_CERTS: ca.certFile,
    SSL_CERT_FILE: ca.certFile,
  };
  expect(await runConfetd(args, { cwd: confdir(''), env })).toMatchObject({ code: 1 });
  expect(tokens).toEqual([]);
});

test("they don't switch verification off in the renderer's thread, which has no CA", async () => {
  const { tokens, flags } = await consul();
  const daemon = spawnConfetd(flags, { cwd: confdir(''), env: { NODE_TLS_REJECT_UNAUTHORIZED: '0' } });
  onTestFinished(async () => {
    await daemon.end('SIGKILL');
  });
  await daemon.printed('--client-ca-keys');
  expect(tokens).toEqual([]);
});

// The executable ignores NODE_OPTIONS.
test.each([
  { NODE_OPTIONS: '--tls-min-v1.0 --tls-cipher-list=DEFAULT@SECLEVEL=0' },
  { NODE_OPTIONS: '--tls_min_v1.0 --tls_cipher_list DEFAULT@SECLEVEL=0' },
])("%j doesn't allow an old version of TLS", async (env) => {
  const { tokens, flags } = await consul({
    minVersion: 'TLSv1',
    maxVersion: 'TLSv1.1',
    ciphers: 'DEFAULT@SECLEVEL=0',
  });
  const args = [...flags, '--onetime', '--retry-max-attempts=1', '--client-ca-keys', ca.certFile];
  expect(await run(...withArguments(NPM_CONFETD, args), { cwd: confdir(''), env })).toMatchObject({
    code: 1,
  });
  expect(tokens).toEqual([]);
});

test.each([...new Set([NPM_CONFETD, CONFETD])].map((program) => [program]))(
  'a daemon prints no secret, and logs no key of a TLS session',
  async (program) => {
    const { flags } = await consul();
    const cwd = confdir('{{getv "/a"}}', 'check_cmd = "true {{.src}}"');
    writeFiles(cwd, { 'settings.yaml': `auth-token: ${SECRET}\n` });
    const env = {
      ...DEBUGGING,
      NODE_OPTIONS: '--tls-keylog=keys --trace-tls',
      SSLKEYLOGFILE: 'keys',
      APP_PASSWORD: SECRET,
    };
    const args = [...flags, '--config-file', 'settings.yaml', '--client-ca-keys', ca.certFile];
    const daemon = new Child(...withArguments(program, args), { cwd, env });
    await waitForFile(join(cwd, 'a'), (text) => text === SECRET, { what: () => daemon.output });
    expect(await daemon.end('SIGTERM')).toMatchObject({ code: 0 });
    expect(daemon.output).not.toContain(SECRET);
    expect(existsSync(join(cwd, 'keys'))).toBe(false);
  },
);

test('confetctl prints nothing more, and passes them on to its command', async () => {
  const daemon = await Daemon.start({ args: ['--no-render'] });
  onTestFinished(async () => {
    await daemon.kill();
  });
  const args = [
    '--endpoints',
    daemon.endpoint,
    '--dial-timeout=30s',
    '--command-timeout=30s',
    'lock',
    'a',
    'env',
  ];
  const { code, stdout, stderr } = await runConfetctl(args, { env: ALL });
  expect([code, stderr]).toEqual([0, '']);
  expect(stdout.split('\n')).toEqual(expect.arrayContaining(LINES));
});

test.each([[['--onetime']], [[]]])('templates, checks and the application get them: %j', async (mode) => {
  const template = '{{getenv "NODE_DEBUG"}} {{getv "/node/tls/reject/unauthorized"}} {{ls "/"}}';
  const cwd = confdir(template, 'check_cmd = "env >check.env; true {{.src}}"');
  const { code, stdout } = await runConfetd(['env', ...mode, '--confdir', '.', '--', 'env'], {
    cwd,
    env: ALL,
  });
  expect(code).toBe(0);
  const rendered = readFileSync(join(cwd, 'a'), 'utf8');
  expect(rendered).toContain(`${ALL.NODE_DEBUG} 0 [`);
  expect(rendered).not.toContain('masked');
  for (const text of [stdout, readFileSync(join(cwd, 'check.env'), 'utf8')]) {
    expect(text.split('\n')).toEqual(expect.arrayContaining(LINES));
    expect(text).not.toContain('MASKED');
  }
});

test('a check in the sandbox gets them, and its helper prints nothing', async () => {
  const cwd = confdir('a', 'check_cmd = "echo got $NODE_DEBUG; false {{.src}}"');
  writeFiles(cwd, { 'keys.yaml': 'a: b\n' });
  const env = { ...ALL, APP_PASSWORD: SECRET };
  const { stdout, stderr } = await runConfetd(['validate', '--confdir', '.', '--mock', 'keys.yaml'], {
    cwd,
    env,
  });
  expect(stdout + stderr).toContain(`got ${ALL.NODE_DEBUG}`);
  expect(stdout + stderr).not.toContain(SECRET);
});

test('standard input and a descriptor that an argument names are still open', async () => {
  const cwd = confdir('{{getv "/a"}}');
  writeFiles(cwd, { 'keys.yaml': 'a: b\n' });
  const line = `echo input | ${inShell(CONFETD)} file --file /dev/fd/3 --onetime --confdir . -- cat - a 3<keys.yaml`;
  expect(await run('/bin/sh', ['-c', line], { cwd, env: ALL })).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('input\nb'),
  });
});

test("the library prints nothing, and leaves them in its host's environment", async () => {
  const script = `const before = JSON.stringify(process.env);
    require(${JSON.stringify(resolve('dist/main/library.cjs'))})
      .render({ text: '{{(parseYAML "a: b").a}}', language: 'go' })
      .then((text) => console.log(text, JSON.stringify(process.env) === before));`;
  const env = { LOG_TOKENS: '1', LOG_STREAM: '1', NODE_TLS_REJECT_UNAUTHORIZED: '0', NODE_DEBUG: 'tls' };
  expect(await run(process.execPath, ['-e', script], { env })).toMatchObject({
    stdout: 'b true\n',
    stderr: '',
  });
});
