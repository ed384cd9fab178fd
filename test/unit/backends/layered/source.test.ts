import { describe, expect, test } from 'vitest';
import { EnvSource } from '../../../../src/backends/env/source.ts';
import { LayeredSource } from '../../../../src/backends/layered/source.ts';
import { LayerStack, withStoreChanges } from '../../../../src/backends/layered/stack.ts';
import { Mirror } from '../../../../src/backends/mirror.ts';
import type { KeyUpdate, Source, SourceListener } from '../../../../src/backends/source.ts';
import { HookFeed } from '../../../../src/render/hooks/feed.ts';
import type { HookBatch } from '../../../../src/render/hooks/input.ts';
import { type ManualSource, sourceOf } from '../../render/scenarios/support/rig.ts';

const { signal } = new AbortController();

function local(keys: Readonly<Record<string, string>>): ManualSource {
  return Object.assign(sourceOf(keys, 900), { origin: 'file:a' });
}

function connect(...sources: readonly ManualSource[]): void {
  for (const source of sources) {
    source.find('there');
    source.sendSnapshot();
  }
}

const describeChange = (change: KeyUpdate): string =>
  change.type === 'put'
    ? `${change.pair.key}=${change.pair.value}@${change.pair.modRevision}`
    : `-${change.key}@${change.modRevision}`;

/** Subscribes, and returns a function that takes the events since its last call. */
function follow(layers: readonly Source[], store?: Source): () => string[] {
  const events: string[] = [];
  new LayeredSource(layers, store).subscribe([''], {
    snapshot: ({ revision, pairs }) =>
      events.push(`snapshot ${revision}: ${pairs.map(({ key, value }) => `${key}=${value}`).join(' ')}`),
    changes: ({ revision, changes }) => events.push(`${revision}: ${changes.map(describeChange).join(' ')}`),
    newest: (revision) => events.push(`newest ${revision}`),
    connected: () => events.push('connected'),
    disconnected: (reason) => events.push(reason),
  });
  return () => events.splice(0);
}

/** Defaults, a store at revision 5, and overrides, all connected. */
function threeLayers() {
  const defaults = local({ '/a': 'default', '/b': 'default' });
  const store = sourceOf({ '/a': 'store', '/c': 'store' }, 5);
  const overrides = local({ '/c': 'override' });
  const events = follow([defaults, store, overrides], store);
  connect(defaults, overrides, store);
  expect(events()).toEqual(['connected', 'snapshot 5: /a=store /b=default /c=override']);
  return { defaults, store, overrides, events };
}

describe('a variable with the name of a list', () => {
  const LIST = { '/my_cors/0': 'a', '/my_cors/1': 'b', '/my_cors/2': 'c' };

  test.each([
    ['["x", 12345678901234567890]', '/my_cors/0=x /my_cors/1=12345678901234567890'],
    ['[{"host": "x"}]', '/my_cors/0/host=x'],
    ['[]', ''],
    ['x,y', '/my_cors/0=a /my_cors/1=b /my_cors/2=c'],
    ['[::1]:80', '/my_cors/0=a /my_cors/1=b /my_cors/2=c'],
  ])('%s gives %j', async (value, expected) => {
    const source = new LayeredSource([local(LIST), new EnvSource({ MY_CORS: value })], undefined);
    const { pairs } = await source.load(['/my_cors'], signal);
    expect(pairs.map((pair) => `${pair.key}=${pair.value}`).join(' ')).toBe(expected);
  });

  test('replaces the list for as long as that exists', async () => {
    const stack = new LayerStack(2, 0, ['/cors']);
    stack.load(0, { origin: 'c1', revision: 1, pairs: [] });
    stack.load(1, await new EnvSource({ CORS: '["x", "y"]' }).load(['']));
    const apply = (...changes: KeyUpdate[]) =>
      stack.apply(0, { revision: 2, changes, committedAtMs: 0 }).changes.map(describeChange).sort();
    const put = (key: string): KeyUpdate => ({ type: 'put', pair: { key, value: 'a', modRevision: 2 } });
    const remove = (key: string): KeyUpdate => ({ type: 'delete', key, modRevision: 2 });
    expect(apply(put('/cors/0'))).toEqual(['-/cors@2', '/cors/0=x@2', '/cors/1=y@2']);
    expect(apply(put('/cors/2'))).toEqual([]);
    expect(apply(remove('/cors/0'), remove('/cors/2'))).toEqual([
      '-/cors/0@2',
      '-/cors/1@2',
      '/cors=["x", "y"]@2',
    ]);
  });
});

describe('a load', () => {
  test('has the value of the highest layer, at the position of the store', async () => {
    const store = sourceOf({ '/a': 'store', '/b': 'store' }, 5);
    const layers = [local({ '/a': 'default', '/c': 'default' }), store, new EnvSource({ B: 'env', X: '' })];
    expect(await new LayeredSource(layers, store).load(['/a', '/b', '/c'], signal)).toMatchObject({
      origin: 'c1',
      revision: 5,
      pairs: [
        { key: '/a', value: 'store', modRevision: 5 },
        { key: '/b', value: 'env', modRevision: 0 },
        { key: '/c', value: 'default', modRevision: 0 },
      ],
    });
  });

  test('lets a variable override a key with an underscore or a hyphen, but only from above', async () => {
    const defaults = local({ '/my_app/max_conns': '10', '/my_app/log-level': 'info' });
    const env = new EnvSource({ MY_APP_MAX_CONNS: '50', MY_APP_LOG_LEVEL: 'debug' });
    const values = async (...layers: readonly Source[]) =>
      (await new LayeredSource(layers, undefined).load(['/my_app'], signal)).pairs.map(({ value }) => value);
    expect(await values(defaults, env)).toEqual(['debug', '50']);
    expect(await values(env, defaults)).toEqual(['info', '10']);
  });

  test('shows proposed keys as if they were in the store', async () => {
    const store = sourceOf({ '/a': 'store' });
    const source = new LayeredSource([local({ '/a': 'default' }), store, local({ '/b': 'override' })], store);
    const { keys } = withStoreChanges(new Mirror(await source.load([''], signal)), [
      { key: '/a', value: undefined },
      { key: '/b', value: 'new' },
    ]);
    expect(keys.withPrefix('').map(({ value }) => value)).toEqual(['default', 'override']);
  });

  test('shows a proposed change of a key that is stored without a leading slash', async () => {
    const store = sourceOf({ a: 'old', b: 'old' });
    const snapshot = await new LayeredSource([local({}), store], store).load([''], signal);
    const { keys } = withStoreChanges(new Mirror(snapshot), [
      { key: 'a', value: 'new' },
      { key: 'b', value: undefined },
    ]);
    expect(keys.withPrefix('')).toMatchObject([{ key: '/a', value: 'new' }]);
  });

  test('names the layer that has failed, and stops the others', async () => {
    const hanging = Object.assign(local({}), {
      load: (_subtrees?: unknown, stop?: AbortSignal) =>
        new Promise<never>((_, reject) =>
          stop?.addEventListener('abort', () => reject(new Error('stopped'))),
        ),
    });
    const down = Object.assign(local({}), { load: () => Promise.reject(new Error('refused')) });
    await expect(new LayeredSource([hanging, down], undefined).load([''], signal)).rejects.toMatchObject({
      code: 'source',
      message: 'layer 2 (manual): refused',
    });
  });
});

describe('a variable that overrides a key', () => {
  test.each([
    ['/app/max_conns', 'APP_MAX_CONNS'],
    ['/app/logLevel', 'APP_LOG_LEVEL'],
    ['/app/logLevel', 'APP_LOGLEVEL'],
    ['/myApp/baseURLPath', 'MY_APP_BASE_URL_PATH'],
  ])('is only that key: %s from %s', async (key, variable) => {
    const layers = [local({ [key]: 'default' }), new EnvSource({ [variable]: 'env', Z_Z: 'own' })];
    expect((await new LayeredSource(layers, undefined).load([''], signal)).pairs).toMatchObject([
      { key, value: 'env' },
      { key: '/z/z', value: 'own' },
    ]);
  });

  test.each(['/a/b', '/a_b'])('leaves %s alone if it is empty', (key) => {
    const [store, env] = [sourceOf({}, 5), Object.assign(local({ '/a/b': '' }), { origin: 'env' })];
    const events = follow([store, env], store);
    connect(env, store);
    store.put({ [key]: 'first' });
    events();
    store.put({ [key]: 'second' });
    expect(events()).toEqual([`7: ${key}=second@7`]);
  });

  test('is listed only while no other layer has a directory of its name', () => {
    const [store, env] = [sourceOf({}, 5), Object.assign(local({ '/mail': 'env' }), { origin: 'env' })];
    const events = follow([store, env], store);
    connect(env, store);
    events();
    for (const change of [{ '/mail/a/b': '1' }, { '/mail': '1' }, { '/mail': null }, { '/mail/a/b': null }])
      store.put(change);
    expect(events()).toEqual([
      '6: /mail/a/b=1@6 -/mail@6',
      '7: /mail=env@7',
      '8: -/mail@8',
      '9: -/mail/a/b@9 /mail=env@9',
    ]);
  });

  test('is a key of its own only while the other key is missing', () => {
    const [store, env] = [sourceOf({}, 5), Object.assign(local({ '/a/b': 'env' }), { origin: 'env' })];
    const events = follow([store, env], store);
    connect(env, store);
    events();
    store.put({ '/a_b': 'store' });
    store.put({ '/a_b': null });
    expect(events()).toEqual(['6: /a_b=env@6 -/a/b@6', '7: -/a_b@7 /a/b=env@7']);
  });
});

describe('a subscription', () => {
  test('delivers nothing until every layer has', () => {
    const [first, second] = [local({ '/a': '1' }), local({ '/b': '2' })];
    const events = follow([first, second]);
    connect(first);
    second.lose('refused');
    first.put({ '/a': 'new' });
    expect(events()).toEqual(['layer 2 (manual): refused']);
    connect(second);
    expect(events()).toEqual(['connected', 'snapshot 2: /a=new /b=2']);
    second.put({ '/b': null });
    expect(events()).toEqual(['3: -/b@0']);
  });

  test('has every revision of the store, also one that a higher layer overrides', () => {
    const { store, events } = threeLayers();
    store.put({ '/c': 'hidden' });
    store.put({ '/a': null, '/c': null, '/d': 'new' });
    store.put({ '/d': null });
    expect(events()).toEqual(['6: ', '7: /a=default@7 /d=new@7', '8: -/d@8']);
  });

  test('has the changes of other layers at the revision of the store', () => {
    const { defaults, overrides, events } = threeLayers();
    defaults.put({ '/a': 'hidden', '/b': 'new' });
    overrides.put({ '/c': null });
    expect(events()).toEqual(['5: /b=new@0', '5: /c=store@0']);
  });

  test('never has the value of a key that one with a leading slash hides', () => {
    const changes = [6, 7].map(
      (modRevision): KeyUpdate => ({ type: 'put', pair: { key: 'a', value: 'other', modRevision } }),
    );
    const stack = new LayerStack(2, 1, ['']);
    stack.load(1, { origin: 'c1', revision: 5, pairs: [{ key: '/a', value: 'real', modRevision: 5 }] });
    expect(stack.apply(1, { revision: 7, changes, committedAtMs: undefined }).changes).toEqual([]);
  });

  test('passes on leases', () => {
    const [defaults, store] = [local({}), sourceOf({})];
    const changes: KeyUpdate[] = [];
    const listener = { snapshot() {}, connected() {}, disconnected() {} };
    new LayeredSource([defaults, store], store).subscribe([''], {
      ...listener,
      changes: (batch) => changes.push(...batch.changes),
    });
    connect(defaults, store);
    store.isLeased = () => true;
    store.put({ '/a': '1' });
    expect(changes).toMatchObject([{ pair: { lease: { id: '/a' } } }]);
  });

  test('repeats the newest revision of the store after the snapshot of another layer', () => {
    const { defaults, store, events } = threeLayers();
    store.confirm();
    defaults.keys.clear();
    defaults.sendSnapshot();
    expect(events()).toEqual(['newest 5', 'snapshot 5: /a=store /c=override', 'newest 5']);
  });

  test('holds back the changes of other layers while the store is down', () => {
    const { defaults, store, events } = threeLayers();
    store.lose('no leader');
    defaults.put({ '/b': 'new' });
    expect(events()).toEqual(['layer 2 (manual): no leader']);
    store.find('there');
    expect(events()).toEqual(['connected', 'snapshot 5: /a=store /b=new /c=override']);
  });

  test('holds back the store while another layer is down, and resumes it where it was', () => {
    const { store, overrides, events } = threeLayers();
    overrides.lose('sealed');
    store.put({ '/a': 'new' });
    expect(events()).toEqual(['layer 3 (manual): sealed']);
    const subscribe = store.subscribe.bind(store);
    let resumed: SourceListener | undefined;
    store.subscribe = (subtrees, listener) => {
      resumed = listener;
      return subscribe(subtrees, listener);
    };
    overrides.find('there');
    expect(resumed?.resumeFrom?.()).toEqual({ origin: 'c1', revision: 5 });
    connect(store);
    expect(events().at(-1)).toBe('snapshot 6: /a=new /b=default /c=override');
  });
});

test('a hook gets the changes of all layers once, and keeps the position of the store', () => {
  const [defaults, store] = [local({ '/a': '1', '/b': '1', '/s': 'default' }), sourceOf({ '/s': '1' }, 5)];
  const events: string[] = [];
  const feed = new HookFeed({ keys: { subtrees: [''] }, start: undefined, canResume: true });
  const record = (batch?: HookBatch) =>
    events.push(
      ...(batch?.events ?? []).map(({ type, key }) => `${type} ${key}`),
      ...(batch?.gap ? ['gap'] : []),
    );
  new LayeredSource([defaults, store], store).subscribe([''], {
    snapshot: (snapshot) => record(feed.snapshot(snapshot)),
    changes: (batch) => record(feed.changes(batch)),
    newest: (revision) => record(feed.newest(revision)),
    connected() {},
    disconnected() {},
  });
  connect(defaults, store);
  store.confirm();
  defaults.put({ '/a': '2' });
  store.put({ '/s': null });
  defaults.keys.delete('/b');
  defaults.sendSnapshot();
  expect(events).toEqual(['put /a', 'put /s', 'delete /b']);
  expect(feed.checkpoint).toMatchObject({ origin: 'c1', revision: 6 });
});
