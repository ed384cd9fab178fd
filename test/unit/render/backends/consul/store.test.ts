import { expect, onTestFinished, test } from 'vitest';
import { openSource } from '../../../../../src/render/backends/registry.js';
import { KEYS_FORBIDDEN } from '../../../../support/messages.js';
import { deps } from '../deps.js';
import { Recorder } from '../recorder.js';
import { type Exchange, type ReplayServer, replayServer } from '../replay-server.js';

const { signal } = new AbortController();

interface Options {
  readonly token?: string;
  readonly basicAuth?: { readonly username: string; readonly password: string };
  readonly watch?: boolean;
}

const open = (nodes: readonly string[], { token = '', basicAuth, watch = true }: Options = {}) =>
  openSource(
    {
      type: 'consul',
      nodes,
      scheme: 'http',
      token,
      ...(basicAuth === undefined ? {} : { basicAuth }),
      watch,
      intervalMs: 600_000,
    },
    deps,
  );

/** A key as Consul 1.17 returns it: values in base64, null for an empty one. */
const pair = (key: string, value: string | null, modifyIndex = 10) => ({
  LockIndex: 0,
  Key: key,
  Flags: 0,
  Value: value === null ? null : Buffer.from(value).toString('base64'),
  CreateIndex: modifyIndex,
  ModifyIndex: modifyIndex,
});
const list = (prefix: string, index: number, ...pairs: readonly object[]): Exchange => ({
  request: `GET /v1/kv/${prefix}?recurse=true`,
  headers: { 'x-consul-index': String(index), 'content-type': 'application/json' },
  body: pairs,
});
const blocking = (exchange: Exchange, index: number, after: Promise<void>): Exchange => ({
  ...exchange,
  request: `${exchange.request}&index=${index}&wait=55s`,
  after,
});

test('keys get a leading slash, values are decoded, and keys that only share a text prefix are left out', async () => {
  const server = await replayServer([
    list(
      'app',
      12,
      pair('app/', null),
      pair('app/empty', null),
      pair('app/port', '80'),
      pair('app/ünï', 'héllo'),
      pair('application/x', '1'),
    ),
    list('', 12, pair('a', '1'), pair('b/c', '2')),
  ]);
  const source = await open([server.node]);
  const { pairs, origin, revision } = await source.load(['/app'], signal);
  expect([origin, revision]).toEqual([`consul:${server.node}`, 1]);
  expect(Object.fromEntries(pairs.map(({ key, value }) => [key, value]))).toEqual({
    '/app': '',
    '/app/empty': '',
    '/app/port': '80',
    '/app/ünï': 'héllo',
  });
  expect((await source.load([''], signal)).pairs.map(({ key }) => key)).toEqual(['/a', '/b/c']);
  await source.close();
});

test("a prefix without keys is a 404, which isn't an error", async () => {
  const server = await replayServer([{ ...list('none', 7), status: 404 }]);
  const source = await open([server.node]);
  expect((await source.load(['/none'], signal)).pairs).toEqual([]);
  await source.close();
});

test('changes are detected by a blocking query at the last index', async () => {
  let change = (): void => undefined;
  const changed = new Promise<void>((resolve) => {
    change = resolve;
  });
  const never = new Promise<void>(() => undefined);
  const first = list('app', 12, pair('app/a', '1'));
  const second = list('app', 15, pair('app/b', '2', 15));
  const server = await replayServer([first, blocking(second, 12, changed)]);
  const source = await open([server.node]);
  const recorder = new Recorder();
  const subscription = source.subscribe(['/app'], recorder);
  await recorder.until(() => recorder.state.get('/app/a') === '1');
  server.play([second, blocking(second, 12, changed), blocking(second, 15, never)]);
  change();
  await recorder.until(() => recorder.state.get('/app/b') === '2');
  expect([...recorder.state.keys()]).toEqual(['/app/b']);
  expect(recorder.connections).toEqual([server.node]);
  expect(recorder.batches[0]?.changes).toContainEqual({ type: 'delete', key: '/app/a', modRevision: 2 });
  await subscription.close();
  await source.close();
});

test('without --watch there is no blocking query', async () => {
  const server = await replayServer([list('app', 12, pair('app/a', '1'))]);
  const source = await open([server.node], { watch: false });
  const recorder = new Recorder();
  const subscription = source.subscribe(['/app'], recorder);
  await recorder.until(() => recorder.state.size === 1);
  await deps.clock.yield();
  expect(server.requests).toEqual(['GET /v1/kv/app?recurse=true']);
  await subscription.close();
  await source.close();
});

test('the token and basic auth are sent, and a 403 names the flag to set', async () => {
  const authorization = `Basic ${Buffer.from('ann:secret').toString('base64')}`;
  const server = await replayServer([
    { ...list('app', 1, pair('app/a', '1')), requestHeaders: { 'x-consul-token': 'T', authorization } },
    { ...list('app', 1), status: 403, body: 'Permission denied' },
  ]);
  const source = await open([server.node], {
    token: 'T',
    basicAuth: { username: 'ann', password: 'secret' },
  });
  expect((await source.load(['/app'], signal)).pairs).toHaveLength(1);
  await source.close();
  const anonymous = await open([server.node]);
  await expect(anonymous.load(['/app'], signal)).rejects.toThrow(
    /^consul \(127.*\): .* denies listing "app" .*--auth-token$/,
  );
  await anonymous.close();
});

test('fails over to the next node, and names every node if all are down', async () => {
  const server = await replayServer([list('app', 1, pair('app/a', '1'))]);
  const source = await open(['127.0.0.1:1', server.node]);
  expect((await source.load(['/app'], signal)).pairs).toHaveLength(1);
  await source.close();
  const unreachable = await open(['127.0.0.1:1', '127.0.0.1:2']);
  await expect(unreachable.load(['/app'], signal)).rejects.toThrow(
    'consul (127.0.0.1:1, 127.0.0.1:2): 127.0.0.1:1: nothing listens there; 127.0.0.1:2: nothing listens there',
  );
  await unreachable.close();
});

test("a response that isn't from Consul is reported as such", async () => {
  const server = await replayServer([{ request: 'GET /v1/kv/app?recurse=true', body: { page: 'hello' } }]);
  const source = await open([server.node]);
  await expect(source.load(['/app'], signal)).rejects.toThrow('is it consul?');
  await source.close();
});

const missing = (request: string, status: number, index: number): Exchange => ({
  request: `GET /v1/kv/${request}`,
  status,
  headers: { 'x-consul-index': String(index) },
});

/** Subscribes to `/app` and `/web`, which have one key each at index 12, until the server has responded with `then`. */
async function subscribeUntilMissing(
  then: readonly Exchange[],
  between = (_server: ReplayServer): void => undefined,
) {
  const web = list('web', 12, pair('web/a', '1'));
  const server = await replayServer([list('app', 12, pair('app/a', '1')), web]);
  const spec = { type: 'consul', nodes: [server.node], scheme: 'http', token: '', watch: false } as const;
  const source = await openSource({ ...spec, intervalMs: 50 }, deps);
  onTestFinished(() => source.close());
  const recorder = new Recorder();
  source.subscribe(['/app', '/web'], recorder);
  await recorder.until(() => recorder.state.size === 2);
  server.play([...then, web]);
  between(server);
  await recorder.until(() => !recorder.state.has('/app/a'));
  return recorder;
}

test.each<[string, 'a change' | 'a snapshot', readonly Exchange[]]>([
  ['the index has advanced', 'a change', [missing('app?recurse=true', 404, 13)]],
  [
    'only the index of the whole store has advanced',
    'a change',
    [missing('app?recurse=true', 404, 9), missing('app/a', 404, 13)],
  ],
  ['the index went back', 'a snapshot', [missing('app?recurse=true', 404, 1), missing('app/a', 404, 1)]],
  ['the index is unchanged', 'a snapshot', [missing('app?recurse=true', 404, 12)]],
  [
    'another subtree was still read from the old server',
    'a snapshot',
    [missing('app?recurse=true', 404, 1), list('web', 20, pair('web/a', '2'))],
  ],
])('missing keys, where %s, are delivered as %s', async (_when, how, then) => {
  expect((await subscribeUntilMissing(then)).snapshots).toHaveLength(how === 'a change' ? 1 : 2);
});

test('after a restart between two requests, missing keys are not deletions, whatever the index', async () => {
  const recorder = await subscribeUntilMissing([missing('app?recurse=true', 404, 99)], (server) =>
    server.disconnect(),
  );
  expect(recorder.snapshots).toHaveLength(2);
});

test('a 404 that is filtered by ACLs is not an empty prefix', async () => {
  const headers = { 'x-consul-results-filtered-by-acls': 'true' };
  const server = await replayServer([{ request: 'GET /v1/kv/app?recurse=true', status: 404, headers }]);
  const source = await open([server.node]);
  await expect(source.load(['/app'], signal)).rejects.toThrow(`${KEYS_FORBIDDEN} "/app"`);
  await source.close();
});
