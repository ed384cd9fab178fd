import { describe, expect, test } from 'vitest';
import type { Hook } from '../../../../src/render/confdir/types.ts';
import { DEFAULT_LIMITS, EventQueue } from '../../../../src/render/hooks/event-queue.ts';
import { HistorySource, Host, hook } from './rig.ts';

const routes = (more: Partial<Hook> = {}, subtrees = ['/a']): Hook =>
  hook('h', subtrees, { onStart: 'run', batch: false, ...more });
const never = new AbortController().signal;

async function sourceWith(...keys: readonly string[]): Promise<HistorySource> {
  const source = new HistorySource();
  for (const key of keys) await source.put(key);
  return source;
}

/** Sets a hook, and returns its successful runs from then on. */
async function runsOf(source: HistorySource, host: Host, declared: Hook): Promise<readonly string[]> {
  await host.set(declared);
  await source.clock.advance(5_000);
  return host.succeeded.splice(0);
}

describe.each([true, false])('with a history: %s', (canResume) => {
  test.each([
    [false, ['h: /a/1', 'h: /a/2', 'h: -/a/1']],
    [true, ['h: /a/1 /a/2', 'h: -/a/1']],
  ])('a new hook gets the keys, and then later changes (batch = %s)', async (batch, expected) => {
    const source = await sourceWith('/a/2', '/b/1', '/a/1');
    source.canResume = canResume;
    const host = new Host(source);
    host.commandMs = 1_000;
    await host.set(routes({ batch }));
    await source.put('/a/1', null);
    await source.clock.advance(5_000);
    expect(host.succeeded).toEqual(expected);
  });

  test('a skipped key leaves the others, and returns at the next start', async () => {
    const source = await sourceWith('/a/1', '/a/2', '/a/3');
    source.canResume = canResume;
    const host = new Host(source);
    host.fails = (run) => run === 'h: /a/2';
    expect(await runsOf(source, host, routes())).toEqual(['h: /a/1']);
    expect(host.hooks.reports()).toMatchObject([{ state: { is: 'Failed' }, backlog: 2 }]);
    await host.hooks.skip('h');
    expect(await runsOf(source, host, routes())).toEqual(['h: /a/3']);
    expect(await runsOf(source, host.crash(), routes())).toEqual([
      ...['h: /a/1', 'h: /a/2', 'h: /a/3'],
      ...(canResume ? [] : ['h: (no_history)']),
    ]);
  });
});

test.each([undefined, 1])('missed changes come first, with a queue of %s', async (maxQueuedEvents) => {
  const source = await sourceWith('/a/1', '/a/2', '/a/3');
  source.maxQueuedEvents = maxQueuedEvents;
  const first = new Host(source);
  await runsOf(source, first, routes());
  const second = first.crash();
  await source.put('/a/2', null);
  await source.put('/a/4');
  await source.put('/b');
  second.fails = (run) => run === 'h: /a/3';
  expect(await runsOf(source, second, routes())).toEqual(['h: -/a/2', 'h: /a/4', 'h: /a/1']);
  // A crash among the keys repeats them all, but no change.
  expect(await runsOf(source, second.crash(), routes())).toEqual(['h: /a/1', 'h: /a/3', 'h: /a/4']);
});

test('a member catches up with its cluster before it gives the keys', async () => {
  const source = await sourceWith('/a/1', '/a/2');
  const first = new Host(source);
  await runsOf(source, first, routes());
  source.newest = source.revision + 1;
  const host = first.crash();
  expect(await runsOf(source, host, routes())).toEqual([]);
  expect(host.state).not.toBe('Idle');
  await source.put('/a/1', null);
  expect(await runsOf(source, host, routes())).toEqual(['h: -/a/1', 'h: /a/2']);
});

test('only an edit that makes the hook or its keys new gives it the keys', async () => {
  const source = await sourceWith('/a/1', '/b/1');
  const host = new Host(source);
  const edit = (more: Partial<Hook>, subtrees?: string[]) => runsOf(source, host, routes(more, subtrees));
  expect(await edit({ onStart: 'skip' })).toEqual([]);
  expect(await edit({})).toEqual(['h: /a/1']);
  expect(await edit({ target: 'edited' })).toEqual([]);
  expect(await edit({ target: 'edited', name: 'renamed', defaultName: 'renamed' })).toEqual([]);
  expect(await edit({})).toEqual(['h: /a/1']);
  expect(await edit({}, ['/a', '/b'])).toEqual(['h: /a/1', 'h: /b/1']);
});

test('a blocked hook gets the keys when the block ends', async () => {
  const source = await sourceWith('/a/1', '/a/2');
  const guarded = routes({ minEntries: 2, batch: true });
  const first = new Host(source);
  await runsOf(source, first, guarded);
  const host = first.crash();
  await source.put('/a/2', null);
  expect(await runsOf(source, host, guarded)).toEqual([]);
  host.hooks.accept('h');
  expect(await runsOf(source, host, guarded)).toEqual(['h: (blocked) -/a/2 /a/1']);
});

test.each([{ includesEarlier: true }, { keys: ['/a/1'] }, {}])(
  'a wait for a change before the start ends with the keys: %j',
  async (change) => {
    const source = await sourceWith('/a/1', '/a/2');
    const host = new Host(source);
    host.commandMs = 1_000;
    host.fails = (run) => run === 'h: /a/2';
    await host.set(routes());
    const wait = () => source.clock.until(host.hooks.wait(2, change, never));
    expect(await wait()).toMatchObject([{ outcome: 'failed' }]);
    host.fails = () => false;
    host.hooks.retry('h');
    expect(await wait()).toMatchObject([{ outcome: 'delivered', report: { state: { is: 'Idle' } } }]);
    expect(host.succeeded).toEqual(['h: /a/1', 'h: /a/2']);
  },
);

test('without keys, the hook is up to date without a run', async () => {
  const source = await sourceWith('/b');
  const host = new Host(source);
  expect(await runsOf(source, host, routes({ batch: true }))).toEqual([]);
  expect(host.state).toBe('Idle');
});

test("the keys don't count against the limits of the queue", () => {
  const queue = new EventQueue({ ...DEFAULT_LIMITS, maxEvents: 2, maxBytes: 300, maxKeys: 2 });
  const put = { type: 'put', value: 'v', modRevision: 0 } as const;
  queue.add({
    revision: 1,
    events: ['a', 'b', 'c', 'd'].map((key) => ({ ...put, key, change: 'existing' })),
  });
  queue.add({ revision: 2, events: [{ ...put, key: 'a' }] });
  expect(queue.drain()).toMatchObject({ events: { length: 5 }, gap: undefined });
});
