import { describe, expect, test } from 'vitest';
import type { Hook } from '../../../../src/render/confdir/index.ts';
import { fleetStore } from '../../fleet/support.ts';
import { HistorySource, Host, hook } from './rig.ts';

const HOUR_MS = 3_600_000;
const failsOnFirst = (run: string): boolean => run.includes('/a/1');

describe.each([false, true])('on one host, with batch = %s', (batch) => {
  const limited = (attempts: number, more: Partial<Hook> = {}) =>
    hook('a', ['/a'], { batch, attempts, ...more });

  async function failing(attempts: number) {
    const source = new HistorySource();
    const host = await new Host(source).set(limited(attempts));
    host.fails = failsOnFirst;
    const revision = await source.put('/a/1');
    return { source, clock: source.clock, host, revision };
  }

  test('the hook is blocked after the last attempt, and neither a wait nor an edit repeats it', async () => {
    const { source, clock, host } = await failing(3);
    await clock.advance(HOUR_MS);
    expect(host.hooks.reports()).toMatchObject([
      { state: { is: 'Exhausted', runs: 3, stuck: { keys: ['/a/1'] } } },
    ]);
    const waited = host.hooks.wait(await source.put('/a/2'), {}, new AbortController().signal);
    expect(await clock.until(waited)).toMatchObject([{ outcome: 'failed' }]);
    await host.set(limited(3, { target: 'edited' }));
    await clock.advance(HOUR_MS);
    expect([host.state, host.attempts.length]).toEqual(['Exhausted', 3]);
    await host.set(limited(4));
    await clock.advance(HOUR_MS);
    expect([host.state, host.attempts.length]).toEqual(['Exhausted', 4]);
  });

  test('retry allows as many runs again, and accept skips only that change', async () => {
    const { source, clock, host } = await failing(2);
    await clock.advance(HOUR_MS);
    expect(host.hooks.retry(undefined)).toEqual(['a']);
    await clock.advance(HOUR_MS);
    expect([host.state, host.attempts.length]).toEqual(['Exhausted', 4]);
    await source.put('/a/2');
    expect(await host.hooks.skip('a')).toMatchObject({ keys: ['/a/1'] });
    await clock.advance(1_000);
    expect([host.state, host.succeeded]).toEqual(['Idle', ['a: /a/2']]);
  });

  test('each change has its own attempts', async () => {
    const { source, clock, host } = await failing(2);
    host.fails = () => host.attempts.length % 2 === 1;
    await clock.advance(5_000);
    await source.put('/a/2');
    await clock.advance(5_000);
    expect(host.succeeded).toEqual(['a: /a/1', 'a: /a/2']);
  });

  test('the count survives a crash', async () => {
    const { clock, host } = await failing(3);
    await clock.advance(500);
    const next = host.crash();
    next.fails = failsOnFirst;
    await next.set(limited(3));
    await clock.advance(HOUR_MS);
    expect([host.attempts.length, next.attempts.length, next.state]).toEqual([1, 2, 'Exhausted']);
  });

  test.each(['crash', 'shutdown'])('a run that a %s interrupts is an attempt', async (end) => {
    const { clock, host } = await failing(1);
    await clock.advance(50);
    expect(host.running).toBe(1);
    if (end === 'shutdown') await clock.until(host.hooks.close());
    const next = await host.crash().set(limited(1));
    await clock.advance(HOUR_MS);
    expect([next.state, next.attempts]).toEqual(['Exhausted', []]);
    next.hooks.retry('a');
    await clock.advance(200);
    expect([next.state, next.succeeded]).toEqual(['Idle', ['a: /a/1']]);
  });

  test('a run that has succeeded blocks nothing after a crash', async () => {
    const { source, clock, host } = await failing(1);
    host.fails = () => false;
    await clock.advance(200);
    const next = host.crash();
    await source.put('/a/2');
    await next.set(limited(1));
    expect(next.succeeded).toEqual(['a: /a/2']);
  });

  test("no run starts while the count can't be saved, and that uses up no attempt", async () => {
    const source = new HistorySource();
    const host = await new Host(source).set(limited(1));
    host.saved = Promise.reject(new Error('ENOSPC'));
    host.saved.catch(() => undefined);
    await source.put('/a/1');
    await source.clock.advance(10_000);
    expect([host.state, host.attempts]).toEqual(['Failed', []]);
    host.saved = undefined;
    await source.clock.advance(60_000);
    expect(host.succeeded).toEqual(['a: /a/1']);
  });

  test('the count ends with an edit of keys that takes its change away', async () => {
    const { source, clock, host } = await failing(1);
    await clock.advance(1_000);
    await host.set(limited(1, { subtrees: ['/b'] }));
    await source.put('/b/1');
    await clock.advance(1_000);
    expect(host.succeeded).toEqual(['a: /b/1']);
  });
});

test('without a history, the hook stays blocked after a restart, on the gap', async () => {
  const source = new HistorySource();
  source.canResume = false;
  const limited = hook('a', ['/a'], { batch: false, onGap: 'warn', attempts: 1 });
  const host = await new Host(source).set(limited);
  await source.put('/a/1');
  const next = await host.crash().set(limited);
  await source.put('/a/2');
  await source.clock.advance(HOUR_MS);
  expect(next.hooks.reports()).toMatchObject([{ state: { is: 'Exhausted', stuck: { hasGap: true } } }]);
  await next.hooks.skip('a');
  await source.clock.advance(1_000);
  expect(next.attempts).toEqual(['a: /a/2']);
});

describe('with once = "cluster"', () => {
  async function cluster(attempts: number) {
    const source = new HistorySource(await fleetStore());
    const once = hook('a', ['/a'], { batch: false, once: 'cluster', attempts });
    const join = (name: string, definition = once) => {
      const host = new Host(source, new Map(), name);
      host.fails = failsOnFirst;
      return host.set(definition);
    };
    const hosts = [await join('h0'), await join('h1'), await join('h2')] as const;
    const runs = () => hosts.flatMap((host) => host.attempts).sort();
    const states = () => [...new Set(hosts.map(({ state }) => state))];
    return { source, clock: source.clock, once, hosts, join, runs, states };
  }

  test.each([1, 2, 5])(
    'all hosts together make %i attempts, also after a retry on each',
    async (attempts) => {
      const { source, clock, hosts, join, runs, states } = await cluster(attempts);
      await source.put('/a/1');
      await clock.advance(120_000);
      expect([runs().length, states()]).toEqual([attempts, ['Exhausted']]);
      const late = await join('h3');
      await clock.advance(5_000);
      expect([late.attempts, late.state]).toEqual([[], 'Exhausted']);
      for (const { hooks } of hosts) hooks.retry('a');
      await clock.advance(120_000);
      expect([runs().length, states()]).toEqual([2 * attempts, ['Exhausted']]);
    },
  );

  test('no host repeats the run of one that dies, and accept on any host releases all', async () => {
    const { source, clock, once, hosts, runs } = await cluster(1);
    for (const host of hosts) host.commandMs = 1_000;
    await source.put('/a/1');
    await clock.advance(500);
    expect(hosts.map(({ running }) => running)).toEqual([1, 0, 0]);
    const living = [await hosts[0].crash().set(once), hosts[1], hosts[2]];
    await source.put('/a/2');
    await clock.advance(30_000);
    expect([runs(), living.map(({ state }) => state)]).toEqual([[], Array(3).fill('Exhausted')]);
    await clock.until(hosts[2].hooks.skip('a'));
    await clock.advance(10_000);
    expect(living.flatMap(({ attempts }) => attempts)).toEqual(['a: /a/2']);
    expect(living.map(({ state }) => state)).toEqual(Array(3).fill('Idle'));
  });

  test.each([0, 2] as const)(
    'in a transaction, accept on host %i skips the key that has failed',
    async (at) => {
      const { source, clock, hosts, runs, states } = await cluster(1);
      await source.putAll(['/a/0', '/a/1', '/a/2']);
      await clock.advance(30_000);
      expect(await clock.until(hosts[at].hooks.skip('a'))).toMatchObject({ keys: ['/a/1'] });
      await clock.advance(30_000);
      expect([runs(), states()]).toEqual([['a: /a/0', 'a: /a/1', 'a: /a/2'], ['Idle']]);
    },
  );

  test("a late accept on a second host doesn't reset the count of the transaction's next key", async () => {
    const { source, clock, hosts, runs, states } = await cluster(1);
    await source.putAll(['/a/1', '/a/10']);
    await clock.advance(30_000);
    await clock.until(hosts[0].hooks.skip('a'));
    await clock.advance(30_000);
    await clock.until(hosts[1].hooks.skip('a'));
    await clock.advance(30_000);
    expect([runs(), states()]).toEqual([['a: /a/1', 'a: /a/10'], ['Exhausted']]);
  });

  test("the block outlasts a change of the hook's number, also for a new host", async () => {
    const { source, clock, once, hosts, join, runs, states } = await cluster(1);
    await source.put('/a/1');
    await clock.advance(30_000);
    const moved = { ...once, name: 'a#2', defaultName: 'a#2' };
    for (const host of hosts) await host.set(moved);
    await clock.advance(30_000);
    const late = await join('h3', moved);
    await clock.advance(30_000);
    expect([runs().length, states(), late.attempts]).toEqual([1, ['Exhausted'], []]);
  });
});
