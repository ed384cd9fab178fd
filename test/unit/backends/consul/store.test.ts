import { expect, onTestFinished, test, vi } from 'vitest';
import { openSource } from '../../../../src/backends/registry.ts';
import { ManualClock } from '../../../support/clocks.ts';
import { KEYS_FORBIDDEN } from '../../../support/messages.ts';
import { deps } from '../deps.ts';
import { Recorder } from '../recorder.ts';
import { type Exchange, type ReplayServer, replayServer } from '../replay-server.ts';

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

const missing = (request: string, status: number, index: number): Exchange => ({
  request: `GET /v1/kv/${request}`,
  status,
  headers: { 'x-consul-index': String(index) },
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
  const server = await replayServer([
    { ...list('none', 7), status: 404 },
    missing('none', 404, 7),
    missing('none/', 404, 7),
  ]);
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
  server.play([
    second,
    blocking(second, 12, changed),
    blocking(second, 15, never),
    missing('app/a', 404, 15),
  ]);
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
  server.play([...then, web, missing('app/a', 404, 1)]);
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
  const headers = { 'x-consul-index': '1', 'x-consul-results-filtered-by-acls': 'true' };
  const server = await replayServer([{ request: 'GET /v1/kv/app?recurse=true', status: 404, headers }], 403);
  const source = await open([server.node]);
  await expect(source.load(['/app'], signal)).rejects.toThrow(`${KEYS_FORBIDDEN} "/app"`);
  await source.close();
});

test.each([404, 200, 429, 500, 507])(
  'a %i without the index is an outage, and the next node is asked',
  async (status) => {
    const proxy = await replayServer([{ request: 'GET /v1/kv/app?recurse=true', status, body: [] }], status);
    const server = await replayServer([list('app', 1, pair('app/a', '1'))]);
    const [alone, both] = [await open([proxy.node]), await open([proxy.node, server.node])];
    onTestFinished(() => alone.close().then(() => both.close()));
    await expect(alone.load(['/app'], signal)).rejects.toThrow(`status ${status}`);
    expect((await both.load(['/app'], signal)).pairs).toHaveLength(1);
  },
);

test('a blocking query outlives the listings that other subtrees cause', async () => {
  const never = new Promise<void>(() => undefined);
  const app = (index: number) => list('app', index, pair('app/a', String(index)));
  // The index of a prefix can advance without ending its blocking query.
  const web = (index: number) => list('web', index, pair('web/a', '1'));
  const releases: (() => void)[] = [];
  const waits = [1, 2, 3, 4].flatMap((index) => [
    blocking(web(index), index, never),
    blocking(app(index + 1), index, new Promise((resolve) => releases.push(resolve))),
  ]);
  const server = await replayServer([app(1), web(1), ...waits]);
  const source = await open([server.node]);
  onTestFinished(() => source.close());
  const recorder = new Recorder();
  source.subscribe(['/app', '/web'], recorder);
  for (const index of [1, 2, 3]) {
    await recorder.until(() => recorder.state.get('/app/a') === String(index));
    server.play([app(index + 1), web(index + 1), ...waits]);
    releases[index - 1]?.();
  }
  await recorder.until(() => recorder.state.get('/app/a') === '4');
  expect(server.requests.filter((request) => /web.*wait/.test(request))).toHaveLength(1);
});

test('blocking queries that return at once are a second apart', async () => {
  const app = list('app', 12, pair('app/a', '1'));
  const server = await replayServer([app, blocking(app, 12, Promise.resolve())]);
  const clock = new ManualClock();
  const schedule = vi.spyOn(clock, 'schedule');
  const spec = { type: 'consul', nodes: [server.node], scheme: 'http', token: '', watch: true } as const;
  const source = await openSource({ ...spec, intervalMs: 600_000 }, { ...deps, clock });
  onTestFinished(() => source.close());
  source.subscribe(['/app'], new Recorder());
  await vi.waitFor(() => expect(schedule).toHaveBeenCalledWith(1_000, expect.anything()), 4_000);
  expect(server.requests).toHaveLength(2);
  clock.advance(1_000);
  await vi.waitFor(() => expect(server.requests).toHaveLength(3), 4_000);
});

test('keys that vanish when the results begin to be filtered are not deleted', async () => {
  const server = await replayServer([list('app', 12, pair('app/a', '1'), pair('app/b', '1'))]);
  const source = await open([server.node]);
  onTestFinished(() => source.close());
  await source.load(['/app'], signal);
  const headers = { 'x-consul-index': '13', 'x-consul-results-filtered-by-acls': 'true' };
  server.play([{ ...list('app', 13, pair('app/a', '1')), headers }, missing('app/b', 404, 13)]);
  await expect(source.load(['/app'], signal)).rejects.toThrow('may no longer read "app/b"');
});
