import { expect, onTestFinished, test, vi } from 'vitest';
import { openSource } from '../../../../src/backends/registry.ts';
import type { VaultAuth } from '../../../../src/backends/vault/session.ts';
import { ManualClock } from '../../../support/clocks.ts';
import { deps } from '../deps.ts';
import { Recorder } from '../recorder.ts';
import { type Exchange, replayServer } from '../replay-server.ts';

const { signal } = new AbortController();
const TOKEN: VaultAuth = { type: 'token', token: 's.T' };
const requestHeaders = { 'x-vault-token': 's.T' };

const open = (node: string, login: VaultAuth = TOKEN, intervalMs = 600_000) =>
  openSource({ type: 'vault', nodes: [`http://${node}`], login, watch: true, intervalMs }, deps);

/** A response as Vault 1.15 sends it. */
const secret = (data: unknown) => ({
  request_id: 'f0e1',
  lease_id: '',
  renewable: false,
  lease_duration: 0,
  data,
  wrap_info: null,
  warnings: null,
  auth: null,
});
const mount = (requests: string, path: string, version: '1' | '2'): Exchange => ({
  request: `GET /v1/sys/internal/ui/mounts/${requests}`,
  requestHeaders,
  body: secret({ type: 'kv', path: `${path}/`, options: { version }, description: '' }),
});
const notFound = (request: string): Exchange => ({
  request,
  requestHeaders,
  status: 404,
  body: { errors: [] },
});
const version = (data: unknown) =>
  secret({ data, metadata: { version: 3, destroyed: false, deletion_time: '', custom_metadata: null } });

const LOOKUP: Exchange = {
  request: 'GET /v1/auth/token/lookup-self',
  requestHeaders,
  body: secret({ ttl: 0 }),
};

const KV2: readonly Exchange[] = [
  LOOKUP,
  mount('secret/app', 'secret', '2'),
  notFound('GET /v1/secret/data/app'),
  {
    request: 'GET /v1/secret/metadata/app/?list=true',
    requestHeaders,
    body: secret({ keys: ['db', 'deep/', 'gone', 'token'] }),
  },
  {
    request: 'GET /v1/secret/data/app/db',
    requestHeaders,
    body: version({ user: 'ann', port: 5432, tls: { ca: 'PEM' } }),
  },
  { request: 'GET /v1/secret/metadata/app/deep/?list=true', requestHeaders, body: secret({ keys: ['x'] }) },
  { request: 'GET /v1/secret/data/app/deep/x', requestHeaders, body: version({ a: 'b' }) },
  {
    request: 'GET /v1/secret/data/app/gone',
    requestHeaders,
    status: 404,
    body: secret({ data: null, metadata: { deletion_time: '2026-01-01T00:00:00Z' } }),
  },
  { request: 'GET /v1/secret/data/app/token', requestHeaders, body: version({ value: 'only' }) },
];

async function keys(node: string, subtrees: readonly string[], login?: VaultAuth) {
  const source = await open(node, login);
  try {
    const { pairs } = await source.load(subtrees, signal);
    return Object.fromEntries(pairs.map(({ key, value }) => [key, value]));
  } finally {
    await source.close();
  }
}

test('version 2: directories are walked, fields are keys, and a secret is its JSON or its only value', async () => {
  const server = await replayServer(KV2);
  expect(await keys(server.node, ['/secret/app'])).toEqual({
    '/secret/app/db': '{"user":"ann","port":5432,"tls":{"ca":"PEM"}}',
    '/secret/app/db/port': '5432',
    '/secret/app/db/tls/ca': 'PEM',
    '/secret/app/db/user': 'ann',
    '/secret/app/deep/x': '{"a":"b"}',
    '/secret/app/deep/x/a': 'b',
    '/secret/app/token': 'only',
    '/secret/app/token/value': 'only',
  });
});

test('version 2, with data/ in the path as for confd: a secret includes its metadata', async () => {
  const server = await replayServer([
    mount('secret/data/app', 'secret', '2'),
    notFound('GET /v1/secret/data/app'),
    { request: 'GET /v1/secret/metadata/app/?list=true', requestHeaders, body: secret({ keys: ['db'] }) },
    { request: 'GET /v1/secret/data/app/db', requestHeaders, body: version({ user: 'ann' }) },
  ]);
  expect(await keys(server.node, ['/secret/data/app'])).toMatchObject({
    '/secret/data/app/db': expect.stringMatching(/^\{"data":\{"user":"ann"\},"metadata":\{/),
    '/secret/data/app/db/data/user': 'ann',
    '/secret/data/app/db/metadata/version': '3',
  });
});

test('version 1: no data/ and metadata/ in its paths; a key may name one field', async () => {
  const server = await replayServer([
    mount('kv/app/user', 'kv', '1'),
    notFound('GET /v1/kv/app/user'),
    notFound('GET /v1/kv/app/user/?list=true'),
    { request: 'GET /v1/kv/app', requestHeaders, body: secret({ user: 'ann', password: 'x' }) },
  ]);
  expect(await keys(server.node, ['/kv/app/user'])).toEqual({ '/kv/app/user': 'ann' });
});

test.each<[VaultAuth, string, unknown]>([
  [
    { type: 'app-role', path: 'approle', roleId: 'r', secretId: 's' },
    'POST /v1/auth/approle/login',
    { role_id: 'r', secret_id: 's' },
  ],
  [
    { type: 'app-id', path: 'mine', appId: 'a', userId: 'u' },
    'POST /v1/auth/mine/login',
    { app_id: 'a', user_id: 'u' },
  ],
  [{ type: 'github', path: 'github', token: 'g' }, 'POST /v1/auth/github/login', { token: 'g' }],
  [
    { type: 'userpass', path: 'userpass', username: 'a/b', password: 'p' },
    'POST /v1/auth/userpass/login/a%2Fb',
    { password: 'p' },
  ],
  [{ type: 'cert', path: 'cert' }, 'POST /v1/auth/cert/login', {}],
])('logs in with %j', async (login, request, requestBody) => {
  const server = await replayServer([
    { request, requestBody, body: { ...secret(null), auth: { client_token: 's.T', lease_duration: 3600 } } },
    ...KV2,
  ]);
  expect(await keys(server.node, ['/secret/app'], login)).toHaveProperty('/secret/app/token', 'only');
  expect(server.requests[0]).toBe(request);
});

test('an expired token is replaced by a new login', async () => {
  const login = { type: 'app-role', path: 'approle', roleId: 'r', secretId: 's' } as const;
  const logins = (token: string): Exchange => ({
    request: 'POST /v1/auth/approle/login',
    body: { ...secret(null), auth: { client_token: token } },
  });
  const server = await replayServer([logins('s.T'), ...KV2]);
  const source = await open(server.node, login);
  await source.load(['/secret/app'], signal);
  const forbidden = KV2.map(({ request }) => ({
    request,
    status: 403,
    body: { errors: ['permission denied'] },
  }));
  const renewed = KV2.map((exchange) => ({ ...exchange, requestHeaders: { 'x-vault-token': 's.U' } }));
  server.play([logins('s.U'), ...renewed, ...forbidden]);
  expect((await source.load(['/secret/app'], signal)).pairs).toHaveLength(8);
  await source.close();
});

test("errors quote Vault's message, but never a secret", async () => {
  const server = await replayServer(
    [
      LOOKUP,
      {
        request: 'POST /v1/auth/userpass/login/ann',
        status: 400,
        body: { errors: ['invalid username or password'] },
      },
      { request: 'GET /v1/sys/internal/ui/mounts/none', status: 403, body: { errors: ['preflight denied'] } },
      {
        request: 'GET /v1/sys/internal/ui/mounts/pki',
        body: secret({ type: 'pki', path: 'pki/', options: null }),
      },
    ],
    403,
  );
  const userpass = { type: 'userpass', path: 'userpass', username: 'ann', password: 'hush' } as const;
  await expect(keys(server.node, ['/secret'], userpass)).rejects.toThrow(
    /^vault \(http:.*\): the login with --auth-type userpass was rejected: 400: invalid username or password$/,
  );
  await expect(keys(server.node, ['/none'])).rejects.toThrow(
    'no secrets engine is mounted at /none, or this login may not see it (403: preflight denied)',
  );
  await expect(keys(server.node, ['/pki'])).rejects.toThrow('is pki: only kv is read');
  await expect(keys(server.node, [''])).rejects.toThrow('write keys, or a prefix');
});

test('Vault reports no changes, so it is polled', async () => {
  const server = await replayServer(KV2);
  const source = await open(server.node, TOKEN, 30);
  const recorder = new Recorder();
  const subscription = source.subscribe(['/secret/app'], recorder);
  await recorder.until(() => recorder.state.get('/secret/app/deep/x/a') === 'b');
  server.play([{ request: 'GET /v1/secret/data/app/deep/x', body: version({ a: 'c' }) }, ...KV2]);
  await recorder.until(() => recorder.state.get('/secret/app/deep/x/a') === 'c');
  await subscription.close();
  await source.close();
});

const denied = (request: string): Exchange => ({
  request,
  status: 403,
  body: { errors: ['permission denied'] },
});

test.each([
  ['kv/app', 'kv/app', secret({ user: 'ann' })],
  ['secret/app', 'secret/data/app', version({ user: 'ann' })],
  ['team/kv/app', 'team/kv/data/app', version({ user: 'ann' })],
])('%s is found although nothing but %s may be requested', async (name, path, body) => {
  const server = await replayServer([{ request: `GET /v1/${path}`, body }], 403);
  expect(await keys(server.node, [`/${name}`])).toHaveProperty([`/${name}/user`], 'ann');
});

test('a directory that may no longer be listed is an error, even if the secret with its name can be read', async () => {
  const own = { request: 'GET /v1/secret/data/app', body: version({ a: 'b' }) };
  const server = await replayServer([own, ...KV2]);
  const source = await open(server.node);
  await source.load(['/secret/app'], signal);
  server.play([denied('GET /v1/secret/metadata/app/?list=true'), own, ...KV2]);
  await expect(source.load(['/secret/app'], signal)).rejects.toThrow('allow "list" on secret/metadata/app/');
  await source.close();
});

test('a long whole number keeps its digits', async () => {
  const json = '{"ids":[1519540354020417537,null]}';
  const server = await replayServer([
    mount('secret/app', 'secret', '1'),
    { request: 'GET /v1/secret/app', requestHeaders, text: `{"data":${json}}` },
    notFound('GET /v1/secret/app/?list=true'),
  ]);
  expect(await keys(server.node, ['/secret/app'])).toEqual({
    '/secret/app': json,
    '/secret/app/ids/0': '1519540354020417537',
  });
});

const NO_ROUTE = { status: 404, body: { errors: ['no handler for route "secret/data/app/db"'] } };

test.each([
  ['GET /v1/secret/data/app/db', NO_ROUTE],
  ['GET /v1/secret/metadata/app/deep/?list=true', NO_ROUTE],
  ['GET /v1/secret/data/app/db', { status: 404, text: '<h1>Not Found</h1>' }],
  ['GET /v1/secret/data/app/db', { status: 200, text: '<h1>Sign in</h1>' }],
  ['GET /v1/secret/metadata/app/deep/?list=true', { status: 200, body: {} }],
  ['GET /v1/sys/internal/ui/mounts/secret/app', { status: 503, body: { errors: ['Vault is sealed'] } }],
])('%s with %j is an outage, and the next node is asked', async (request, response) => {
  const [broken, server] = [await replayServer([{ request, ...response }, ...KV2]), await replayServer(KV2)];
  await expect(keys(broken.node, ['/secret/app'])).rejects.toThrow(new RegExp(`[ (]${response.status}\\b`));
  const nodes = [broken, server].map(({ node }) => `http://${node}`);
  const source = await openSource({ type: 'vault', nodes, login: TOKEN, watch: false, intervalMs: 0 }, deps);
  onTestFinished(() => source.close());
  expect((await source.load(['/secret/app'], signal)).pairs).toHaveLength(8);
});

test.each([429, 502])('after a %i, only that request is repeated', async (status) => {
  const request = 'GET /v1/secret/data/app/deep/x';
  const server = await replayServer([{ request, status, isOnce: true }, ...KV2]);
  expect(await keys(server.node, ['/secret/app'])).toHaveProperty('/secret/app/deep/x/a', 'b');
  expect(server.requests.filter((line, index) => server.requests.indexOf(line) < index)).toEqual([request]);
});

test('the timeout applies to each request, not to the listing', async () => {
  const releases = new Map<string, () => void>();
  const slow = ['GET /v1/secret/data/app', 'GET /v1/secret/data/app/deep/x'];
  const server = await replayServer(
    KV2.map((exchange) =>
      slow.includes(exchange.request)
        ? { ...exchange, after: new Promise<void>((resolve) => releases.set(exchange.request, resolve)) }
        : exchange,
    ),
  );
  const clock = new ManualClock();
  const nodes = [`http://${server.node}`];
  const source = await openSource(
    { type: 'vault', nodes, login: TOKEN, watch: false, intervalMs: 0 },
    { ...deps, clock },
  );
  onTestFinished(() => source.close());
  const loading = source.load(['/secret/app'], signal);
  for (const request of slow) {
    await vi.waitFor(() => expect(server.requests).toContain(request), 4_000);
    clock.advance(10_000);
    releases.get(request)?.();
  }
  expect((await loading).pairs).toHaveLength(8);
});
