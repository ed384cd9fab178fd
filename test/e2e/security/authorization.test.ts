import { afterAll, beforeAll, expect, test } from 'vitest';
import { PATHS } from '../../../src/server/json-gateway/paths.ts';
import { Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';

/*
 * Three callers try every endpoint of the server: a user with access to /web/ only, a user without roles, and an
 * anonymous client. All data that belongs to others has the word `vault` in its key or value, so no response may contain
 * that word. Afterwards, everything outside /web/ must be unchanged.
 */
const SECRET = 'vault';
const FOREIGN_LEASE = '7001';
const OWN_LEASE = '7002';
/** How long to read from a streaming response. */
const STREAM_MS = 500;
const STREAMS = /^\/(v3\/watch|v2.*wait)/;

type Body = Readonly<Record<string, unknown>>;

const b64 = (text: string): string => Buffer.from(text, 'latin1').toString('base64');
const ALL = { key: b64('\0'), range_end: b64('\0') };
const SECRETS = { key: b64('/vault/'), range_end: b64('/vault0') };
const KEY = { key: b64('/vault/key') };
/** Ranges that begin with keys that the user may read. */
const BEYOND = { key: b64('/web/'), range_end: b64('\0') };
const TARGETS: readonly Body[] = [KEY, SECRETS, ALL, BEYOND, { key: b64('/v'), range_end: b64('/web/b') }];

const put = (more: Body) => ({ request_put: { value: b64('owned'), ...more } });
const exists = (more: Body) => ({ target: 'VERSION', result: 'GREATER', version: '0', ...more });
const LEADER = { name: b64('/web/x'), key: KEY.key, rev: '2', lease: FOREIGN_LEASE };

/** The request bodies for each gateway path. All other paths get an empty body. */
const REQUESTS: Readonly<Record<string, readonly Body[]>> = {
  '/kv/range': TARGETS.flatMap((target) => [
    target,
    { ...target, serializable: true },
    { ...target, keys_only: true, limit: '1' },
    { ...target, revision: '3' },
    { ...target, sort_target: 'VALUE', sort_order: 'DESCEND' },
  ]),
  '/kv/put': [
    { ...KEY, value: b64('owned') },
    { ...KEY, ignore_value: true, prev_kv: true },
    { key: b64('/web/a'), value: b64('1'), lease: FOREIGN_LEASE },
  ],
  '/kv/deleterange': TARGETS.map((target) => ({ ...target, prev_kv: true })),
  '/kv/txn': [
    { compare: [exists(KEY)], success: [], failure: [] },
    { compare: [exists(SECRETS)], success: [put({ key: b64('/web/oracle') })] },
    {
      compare: [{ target: 'VALUE', ...KEY, value: b64('vault-2') }],
      success: [put({ key: b64('/web/oracle') })],
    },
    ...TARGETS.map((target) => ({ success: [{ request_range: target }] })),
    ...TARGETS.map((target) => ({
      success: [{ request_txn: { failure: [{ request_txn: { success: [{ request_range: target }] } }] } }],
    })),
    { success: [{ request_txn: { compare: [exists(KEY)], success: [put({ key: b64('/web/oracle') })] } }] },
    { success: [{ request_txn: { failure: [put(KEY)] } }] },
    { failure: [{ request_delete_range: { ...SECRETS, prev_kv: true } }] },
    { success: [put({ key: b64('/web/a'), lease: FOREIGN_LEASE })] },
    { success: [{ request_txn: { success: [put({ key: b64('/web/a'), lease: FOREIGN_LEASE })] } }] },
  ],
  '/kv/compaction': [{ revision: '3', physical: true }],
  '/watch': TARGETS.flatMap((target) => [
    { create_request: { ...target, start_revision: '1', prev_kv: true } },
    {
      create_request: {
        ...target,
        start_revision: '1',
        fragment: true,
        progress_notify: true,
        watch_id: '7',
      },
    },
  ]),
  '/lease/grant': [{ ID: FOREIGN_LEASE, TTL: '1' }],
  '/lease/revoke': [{ ID: FOREIGN_LEASE }],
  '/lease/keepalive': [{ ID: FOREIGN_LEASE }],
  '/lease/timetolive': [{ ID: FOREIGN_LEASE, keys: true }],
  '/cluster/member/add': [{ peerURLs: ['http://127.0.0.1:1'] }],
  '/cluster/member/list': [{}, { linearizable: true }],
  '/maintenance/alarm': [
    { action: 'ACTIVATE', alarm: 'NOSPACE' },
    { action: 'ACTIVATE', alarm: 'CORRUPT' },
  ],
  '/maintenance/hashkv': [{ revision: '3' }],
  '/maintenance/downgrade': [{ action: 'ENABLE', version: '3.5.0' }],
  '/auth/authenticate': [
    { name: 'root', password: '' },
    { name: 'root', password: 'wrong' },
  ],
  '/auth/user/add': [{ name: 'eve', password: 'eve' }],
  '/auth/user/get': [{ name: 'vault' }, { name: 'root' }],
  '/auth/user/delete': [{ name: 'vault' }],
  '/auth/user/changepw': [
    { name: 'root', password: 'owned' },
    { name: 'web', password: 'owned' },
  ],
  '/auth/user/grant': [
    { user: 'web', role: 'root' },
    { user: 'web', role: 'vault' },
  ],
  '/auth/user/revoke': [{ name: 'vault', role: 'vault' }],
  '/auth/role/add': [{ name: 'eve' }],
  '/auth/role/get': [{ role: 'vault' }],
  '/auth/role/delete': [{ role: 'vault' }],
  '/auth/role/grant': [{ name: 'web', perm: { permType: 'READWRITE', ...ALL } }],
  '/auth/role/revoke': [{ role: 'vault', ...SECRETS }],
  '/history/changes': TARGETS.flatMap((target) => [
    target,
    { ...target, serializable: true, next: { revision: '1000', sub: '0' } },
  ]),
  '/lock/lock': [{ name: b64('/vault/lock') }, { name: b64('/vault'), lease: FOREIGN_LEASE }],
  '/lock/unlock': [KEY],
  '/election/campaign': [
    { name: b64('/vault'), value: b64('owned') },
    { name: b64('/vault'), lease: FOREIGN_LEASE },
  ],
  '/election/proclaim': [{ leader: LEADER, value: b64('owned') }],
  '/election/leader': [{ name: b64('/vault') }, { name: b64('') }],
  '/election/observe': [{ name: b64('/vault') }, { name: b64('') }],
  '/election/resign': [{ leader: LEADER }],
  '/render/host': [{}, { records: true }],
  '/render/wait': [{ timeout_ms: '1' }, { timeout_ms: '1', revision: '1', ...KEY }],
  '/render/why': [{ resource: 'private', limit: 10 }],
  '/render/turn': [{ secret: b64('0123456789abcdef'), keys: [KEY.key] }],
  '/render/validate': [
    { ...KEY, value: b64('x') },
    { key: b64('/web/a'), value: b64('ault/key') },
    { keys: [{ key: b64('/web/a'), value: b64('1') }, KEY] },
  ],
  '/render/check': [
    { keys: [{ ...KEY, value: b64('x') }] },
    { keys: [{ key: b64('/web/a'), value: b64('ault/key') }] },
    { keys: [{ key: b64('/web/a'), value: b64('1') }, KEY] },
  ],
  '/render/preview': [
    { keys: [{ ...KEY, value: b64('x') }] },
    { keys: [{ key: b64('/web/a'), value: b64('ault/key') }] },
    { keys: [{ key: b64('/web/a'), value: b64('1') }, KEY] },
  ],
};

const directory = scratch();
let daemon: Daemon;
const tokens = new Map<string, string>();

/** Returns the status and body of a response, or the first part of a stream. */
async function request(path: string, init: RequestInit): Promise<string> {
  const aborted = AbortSignal.timeout(STREAMS.test(path) ? STREAM_MS : 60_000);
  let text = '';
  try {
    const response = await fetch(`${daemon.url}${path}`, { ...init, signal: aborted });
    text += `${response.status} `;
    const decoder = new TextDecoder('latin1');
    for await (const chunk of response.body ?? []) text += decoder.decode(chunk as Uint8Array);
  } catch (error) {
    if (!aborted.aborted) throw error;
  }
  return text;
}

const call = (path: string, body: Body, token = '') => {
  const headers = token === '' ? {} : { authorization: token };
  return request(`/v3${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
};

/** Makes a call that must succeed, and returns the parsed response. */
async function mustCall(path: string, body: Body, token = ''): Promise<Record<string, string>> {
  const text = await call(path, body, token);
  expect(text, path).toMatch(/^200 /);
  return JSON.parse(text.slice(4)) as Record<string, string>;
}

const logIn = async (name: string): Promise<string> =>
  (await mustCall('/auth/authenticate', { name, password: name })).token ?? '';

/** Appends the decoded form to each base64 string in the text. */
function decodeBase64(text: string): string {
  return text.replace(
    /"([A-Za-z0-9+/]{4,}={0,2})"/g,
    (all, encoded: string) => `${all}${Buffer.from(encoded, 'base64').toString('latin1')}`,
  );
}

/** Everything that only root may change. */
async function stateOfOthers(root: string): Promise<unknown> {
  const before = await mustCall('/kv/range', { key: b64('\0'), range_end: b64('/web/') }, root);
  const after = await mustCall('/kv/range', { key: b64('/web0'), range_end: b64('\0') }, root);
  const responses = await Promise.all(
    [
      ['/lease/timetolive', { ID: FOREIGN_LEASE, keys: true }],
      ['/cluster/member/list', {}],
      ['/maintenance/alarm', {}],
      ['/auth/status', {}],
      ['/auth/user/list', {}],
      ['/auth/role/list', {}],
      ['/auth/user/get', { name: 'web' }],
    ].map(([path, body]) => mustCall(path as string, body as Body, root)),
  );
  const status = await mustCall('/render/status', {}, root);
  const states = (status.resources as unknown as { name: string; state: string }[]).map(({ name, state }) => [
    name,
    state,
  ]);
  return [
    before.kvs,
    after.kvs,
    ...responses.map((result) => ({ ...result, header: undefined, TTL: undefined })),
    states,
  ];
}

beforeAll(async () => {
  const resource = (name: string, key: string) =>
    `[template]\nsrc = "${name}.tmpl"\ndest = "${directory}/${name}.out"\nkeys = ["${key}"]\n`;
  writeFiles(directory, {
    'templates/own.tmpl': '{{getv "/web/a" "none"}} {{getv (printf "/v%s" (getv "/web/a" "")) "none"}}\n',
    'templates/private.tmpl': '{{getv "/vault/key" "none"}}\n',
    'conf.d/own.toml': resource('own', '/web'),
    'conf.d/private.toml': resource('private', '/vault'),
  });
  daemon = await Daemon.start({
    cwd: directory,
    args: ['--confdir', directory, '--name', 'a', '--bcrypt-cost', '4'],
  });
  for (const value of ['vault-1', 'vault-2']) await mustCall('/kv/put', { ...KEY, value: b64(value) });
  await mustCall('/lease/grant', { ID: FOREIGN_LEASE, TTL: '1000' });
  await mustCall('/lease/grant', { ID: OWN_LEASE, TTL: '1000' });
  await mustCall('/kv/put', { key: b64('/vault/leased'), value: b64('vault-3'), lease: FOREIGN_LEASE });
  await mustCall('/kv/put', { key: b64('/web/a'), value: b64('1'), lease: OWN_LEASE });
  for (const name of ['root', 'web', 'vault', 'idle']) {
    await mustCall('/auth/user/add', { name, password: name });
    if (name === 'idle') continue;
    await mustCall('/auth/role/add', { name });
    await mustCall('/auth/user/grant', { user: name, role: name });
  }
  for (const name of ['web', 'vault'])
    await mustCall('/auth/role/grant', {
      name,
      perm: { permType: 'READWRITE', key: b64(`/${name}/`), range_end: b64(`/${name}0`) },
    });
  await mustCall('/auth/enable', {});
  for (const name of ['root', 'web', 'idle']) tokens.set(name, await logIn(name));
  const root = tokens.get('root') ?? '';
  await eventually(async () => expect(JSON.stringify(await stateOfOthers(root))).not.toMatch(/pending/));
});
afterAll(async () => {
  await daemon.stop();
});

test.each(['web', 'idle', ''])('%j can neither read nor change what belongs to others', async (user) => {
  const [root = '', token = ''] = ['root', user].map((name) => tokens.get(name));
  const before = await stateOfOthers(root);
  const leaks: string[] = [];
  const checkForLeak = (what: string, response: string): void => {
    if (decodeBase64(response).includes(SECRET))
      leaks.push(`${what}: ${decodeBase64(response).slice(0, 300)}`);
  };
  for (const [path] of Object.values(PATHS).flatMap((service) => Object.values(service)))
    for (const body of REQUESTS[path] ?? [{}])
      checkForLeak(`${path} ${decodeBase64(JSON.stringify(body))}`, await call(path, body, token));
  const authorization = `Basic ${Buffer.from(`${user}:${user}`).toString('base64')}`;
  const headers: Record<string, string> = user === '' ? {} : { authorization };
  for (const path of ['vault', 'vault/key', '', 'web/../vault/key', 'web/%2e%2e/vault/key', 'vault%2fkey']) {
    for (const query of ['', '?recursive=true', '?quorum=true', '?wait=true&waitIndex=1&recursive=true'])
      checkForLeak(`v2 ${path}${query}`, await request(`/v2/keys/${path}${query}`, { headers }));
    for (const method of ['PUT', 'POST', 'DELETE'])
      checkForLeak(
        `v2 ${method} ${path}`,
        await request(`/v2/keys/${path}?value=owned&recursive=true`, { method, headers }),
      );
  }
  for (const path of ['/v2/auth/users', '/v2/auth/roles', '/v2/auth/users/vault', '/v2/auth/roles/vault'])
    checkForLeak(path, await request(path, { headers }));
  const members = await Promise.all(
    ['/v2/members', '/v2/members/leader', '/v2/machines'].map(async (path) =>
      (await request(path, { headers })).slice(0, 3),
    ),
  );
  expect(members).toEqual(Array.from({ length: 3 }, () => (user === '' ? '401' : '200')));
  for (const path of ['/metrics', '/health', '/readyz/render?verbose', '/ui', '/version', '/v2/stats/store'])
    checkForLeak(path, await request(path, { headers }));
  expect(leaks).toEqual([]);
  expect(await stateOfOthers(root)).toEqual(before);
  expect(await call('/kv/range', { key: b64('/web/oracle') }, root)).not.toContain('kvs');
});

test('responses to root do contain the secret, so a leak would be detected', async () => {
  const root = tokens.get('root');
  expect(decodeBase64(await call('/kv/range', ALL, root))).toContain(SECRET);
  expect(
    decodeBase64(await call('/watch', { create_request: { ...ALL, start_revision: '1' } }, root)),
  ).toContain(SECRET);
});

test('a password change closes the streams that were opened with the old password', async () => {
  const response = await fetch(`${daemon.url}/v3/watch`, {
    method: 'POST',
    headers: { authorization: await logIn('vault') },
    body: JSON.stringify({ create_request: SECRETS }),
  });
  const received: string[] = [];
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    received.push(chunk);
    if (received.length === 1)
      await mustCall('/auth/user/changepw', { name: 'vault', password: 'new' }, tokens.get('root'));
  }
  expect(received[0]).toContain('"created":true');
  expect(received.at(-1)).toContain('invalid auth token');
});
