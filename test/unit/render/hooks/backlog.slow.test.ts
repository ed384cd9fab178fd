import { describe, expect, test } from 'vitest';
import type { Hook } from '../../../../src/render/confdir/types.ts';
import { fleetStore } from '../../fleet/support.ts';
import { HistorySource, Host, hook } from './rig.ts';

const keysOf = (host: Host): string[] => host.succeeded.flatMap((run) => run.split(' ').slice(1));
const numbered = (count: number): string[] => Array.from({ length: count }, (_, index) => `/a/${index}`);
const KEYS = numbered(20);

/** A hook that fails, with the puts of `KEYS` waiting. Its queue is full with three changes. */
async function behind(settings: Partial<Hook> = {}) {
  const source = new HistorySource();
  source.maxQueuedEvents = 3;
  const definition = hook('a', ['/a'], settings);
  const host = await new Host(source).set(definition);
  host.fails = () => true;
  for (const key of KEYS) await source.put(key);
  const { clock } = source;
  await clock.advance(10_000);
  const recover = async (): Promise<void> => {
    host.fails = () => false;
    await clock.advance(120_000);
  };
  const wait = (revision: number) => clock.until(host.hooks.wait(revision, {}, new AbortController().signal));
  return { source, clock, host, definition, recover, wait };
}

/** Puts 500 keys 30 times while a hook is paused and its files are pending, and then lets it run. */
async function afterLongPause(canResume: boolean, settings: Partial<Hook> = {}) {
  const source = new HistorySource();
  source.canResume = canResume;
  const host = await new Host(source).set(hook('a', ['/a'], { onUnchanged: 'run', ...settings }));
  host.verdict = () =>
    new Promise((resolve) => {
      source.clock.schedule(1_000, () => resolve({ is: 'applied', revision: source.revision }));
    });
  host.setPaused(true);
  for (let round = 0; round < 30; round++) await source.putAll(numbered(500));
  expect(host.hooks.reports()).toMatchObject([{ backlog: 15_000, wantedRevision: source.revision }]);
  host.setPaused(false);
  await source.clock.advance(10_000);
  return keysOf(host);
}

describe('after a pause with 15,000 changes, a hook gets', () => {
  test('all of them from a store with a history', async () => {
    expect((await afterLongPause(true)).length).toBe(15_000);
  });

  test('a gap from a source without one', async () => {
    expect((await afterLongPause(false))[0]).toBe('(dropped)');
  });

  test('the last change of each key with after_files, and no gap', async () => {
    expect(await afterLongPause(true, { afterFiles: true })).toEqual(numbered(500));
  });
});

describe('a hook whose queue is full', () => {
  test.each([{ batch: true }, { batch: false }, { afterFiles: true }])(
    'catches up in order, and then needs only one subscription: %j',
    async (settings) => {
      const { source, host, recover } = await behind(settings);
      await source.put('/a/0');
      expect(host.hooks.reports()).toMatchObject([{ state: { is: 'Failed' }, backlog: 20 }]);
      await recover();
      expect(keysOf(host)).toEqual(KEYS);
      expect(host.hooks.reports()).toMatchObject([{ state: { is: 'Idle' }, backlog: 0 }]);
      expect(source.subscriptions).toBe(1);
    },
  );

  test('takes no more changes during its retries', async () => {
    const source = new HistorySource();
    source.maxQueuedEvents = 3;
    const host = await new Host(source).set(hook('a', ['/a']));
    host.fails = () => true;
    for (const key of KEYS) {
      host.hooks.retry(undefined);
      await source.clock.advance(50);
      await source.put(key);
      await source.clock.advance(200);
    }
    expect(host.runs.at(-1)?.count).toBe(4);
  });

  test('is never idle before the last change, and counts down', async () => {
    const { clock, host } = await behind({ batch: false });
    host.fails = () => false;
    const reports: [string, number][] = [];
    host.onReport = ({ state, backlog }) => reports.push([state.is, backlog + host.succeeded.length]);
    host.hooks.retry(undefined);
    await clock.advance(1_950);
    expect(reports.filter(([state, total]) => state === 'Idle' || total !== 20)).toEqual([]);
    expect(host.succeeded).toHaveLength(19);
  });

  test('gets a revision that is larger than the queue as a whole', async () => {
    const { source, host, recover } = await behind();
    const keys = numbered(100).slice(20);
    await source.putAll(keys);
    await recover();
    expect(keysOf(host)).toEqual([...KEYS, ...keys]);
  });

  test('answers waits for changes that are only in the history', async () => {
    const { source, host, wait } = await behind();
    expect(await wait(await source.put('/other'))).toMatchObject([{ outcome: 'failedEarlier' }]);
    expect(await wait(await source.put('/a/x'))).toMatchObject([{ outcome: 'failed' }]);
    host.fails = () => false;
    expect(await wait(await source.put('/a/y'))).toMatchObject([{ outcome: 'delivered' }]);
    expect(keysOf(host)).toEqual([...KEYS, '/a/x', '/a/y']);
  });

  test('gets a gap and the last change of each key after a compaction', async () => {
    const { source, host, recover } = await behind();
    await source.put('/a/0', null);
    source.compact();
    await recover();
    expect(keysOf(host)).toEqual([...KEYS.slice(0, 4), '(compacted)', ...KEYS.slice(4), '-/a/0']);
    expect(host.hooks.reports()).toMatchObject([{ state: { is: 'Idle' }, backlog: 0, totals: { gaps: 1 } }]);
  });

  test('loses nothing in a crash', async () => {
    const { clock, host, definition } = await behind();
    await clock.advance(60_000);
    const restarted = await host.crash().set(definition);
    await clock.advance(10_000);
    expect(keysOf(restarted)).toEqual(KEYS);
  });

  test('shares its backlog with the other hosts if it runs once', async () => {
    const source = new HistorySource(await fleetStore());
    source.maxQueuedEvents = 3;
    const hosts = ['one', 'two'].map((name) => new Host(source, new Map(), name));
    for (const host of hosts) {
      await host.set(hook('a', ['/a'], { once: 'cluster', batch: false }));
      host.setPaused(true);
    }
    for (const key of KEYS) await source.put(key);
    for (const host of hosts) host.setPaused(false);
    await source.clock.advance(10_000);
    expect(hosts.flatMap(keysOf).sort()).toEqual(KEYS.toSorted());
    expect(hosts.map(({ state }) => state)).toEqual(['Idle', 'Idle']);
  });
});
