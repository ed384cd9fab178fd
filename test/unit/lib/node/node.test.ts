import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../../src/lib/node/random.ts';

// Not with fake timers: Vitest restores each spy again after the file, which would leave the fake to later files.
test('NodeClock passes no negative delay to Node, which would warn', () => {
  const spy = vi.spyOn(globalThis, 'setTimeout');
  new NodeClock().schedule(-5_000, () => {}).cancel();
  expect(spy.mock.calls.map(([, delayMs]) => delayMs)).toEqual([0]);
  spy.mockRestore();
});

describe('NodeClock', () => {
  beforeEach(() => {
    vi.useFakeTimers();
  });
  afterEach(() => {
    vi.useRealTimers();
  });
  const clock = new NodeClock();
  const DAY_MS = 86_400_000;

  test('runs a task once, after its delay; not when cancelled', () => {
    const ran: string[] = [];
    clock.schedule(100, () => ran.push('a'));
    const cancelled = clock.schedule(100, () => ran.push('b'));
    cancelled.cancel();
    vi.advanceTimersByTime(99);
    expect(ran).toEqual([]);
    vi.advanceTimersByTime(1000);
    expect(ran).toEqual(['a']);
    cancelled.cancel();
  });

  test('keeps delays longer than a Node timer takes', () => {
    let ran = 0;
    clock.schedule(60 * DAY_MS, () => ran++);
    const cancelled = clock.schedule(60 * DAY_MS, () => ran++);
    vi.advanceTimersByTime(30 * DAY_MS);
    cancelled.cancel();
    vi.advanceTimersByTime(30 * DAY_MS - 1);
    expect(ran).toBe(0);
    vi.advanceTimersByTime(1);
    expect(ran).toBe(1);
  });

  test('never falls', () => {
    vi.useRealTimers();
    let last = clock.monotonicMs();
    for (let count = 0; count < 1000; count++) {
      const now = clock.monotonicMs();
      expect(now).toBeGreaterThanOrEqual(last);
      last = now;
    }
    const [before, wallMs, after] = [Date.now(), clock.wallMs(), Date.now()];
    expect(wallMs).toBeGreaterThanOrEqual(before);
    expect(wallMs).toBeLessThanOrEqual(after);
  });

  test('has the same time in all threads', async () => {
    vi.useRealTimers();
    const before = clock.monotonicMs();
    const thread = new Worker(
      "require('node:worker_threads').parentPort.postMessage(Number(process.hrtime.bigint()) / 1e6)",
      { eval: true },
    );
    const [there] = await once(thread, 'message');
    expect(there).toBeGreaterThanOrEqual(before);
    expect(there).toBeLessThanOrEqual(clock.monotonicMs());
  });

  test('yield lets what is due have its turn', async () => {
    vi.useRealTimers();
    const order: string[] = [];
    setImmediate(() => order.push('due'));
    await clock.yield();
    order.push('after');
    expect(order).toEqual(['due', 'after']);
  });
});

describe('NodeRandom', () => {
  test('stays in its ranges and does not repeat', () => {
    const random = new NodeRandom();
    const seen = new Set<number>();
    for (let count = 0; count < 1000; count++) {
      const value = random.uint32();
      expect(Number.isInteger(value) && value >= 0 && value < 2 ** 32).toBe(true);
      seen.add(value);
      const float = random.float();
      expect(float >= 0 && float < 1).toBe(true);
    }
    expect(seen.size).toBeGreaterThan(990);
  });
});
