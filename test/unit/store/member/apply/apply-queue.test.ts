import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { beforeEach, describe, expect, test } from 'vitest';
import { type Entry, EntryType } from '../../../../../src/proto/generated/raft.ts';
import { ApplyQueue } from '../../../../../src/store/member/apply/apply-queue.ts';
import type { ApplyResult } from '../../../../../src/store/member/apply/entry-applier.ts';
import { VirtualClock } from '../../../../sim/clock.ts';

const APPLIED: ApplyResult = { id: undefined };

function entries(from: number, to: number): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, at) => ({
    type: EntryType.NORMAL,
    term: 1,
    index: from + at,
    data: Buffer.alloc(0),
  }));
}

describe('ApplyQueue', () => {
  let clock: VirtualClock;
  let nowMs: number;
  let costMs: number;
  let isAwaited: boolean;
  let wakes: number;
  let applied: number[];
  let drained: Promise<void> | undefined;
  let long: Map<number, Promise<ApplyResult | undefined>>;
  let failures: Error[];
  let queue: ApplyQueue;

  beforeEach(() => {
    clock = new VirtualClock();
    nowMs = 0;
    costMs = 0;
    isAwaited = false;
    wakes = 0;
    applied = [];
    drained = undefined;
    long = new Map();
    failures = [];
    queue = new ApplyQueue(
      {
        clock: {
          monotonicMs: () => nowMs,
          schedule: (ms: number, run: () => void) => clock.schedule(ms, run),
        } as VirtualClock,
        apply: ({ index }) => {
          nowMs += costMs;
          return long.get(index) ?? APPLIED;
        },
        backpressure: () => drained,
        onApplied: ({ index }) => applied.push(index),
        isAwaited: () => isAwaited,
        wake: () => wakes++,
        resume: () => queue.applyBatch(nowMs),
        guard: (work) => work(),
        onError: (reason) => failures.push(reason),
      },
      10,
    );
  });

  const upTo = (index: number) => entries(11, index).map((entry) => entry.index);

  test('counts a slow entry, but not the time before its batch', () => {
    nowMs = 3;
    costMs = 99;
    queue.add(entries(11, 11));
    queue.applyBatch(0);
    expect(queue.slowApplies).toBe(0);
    costMs = 101;
    queue.add(entries(12, 12));
    queue.applyBatch(nowMs);
    expect(queue.slowApplies).toBe(1);
  });

  test('applies entries in order, including those added later', () => {
    expect(queue.applyBatch(0)).toBe(false);
    queue.add(entries(11, 13));
    queue.add(entries(14, 15));
    expect(queue.length).toBe(5);
    expect(queue.applyBatch(0)).toBe(true);
    expect(applied).toEqual(upTo(15));
    expect([queue.appliedIndex, queue.length, wakes]).toEqual([15, 0, 0]);
  });

  test('stops when the time budget is spent, and continues in the next batch', () => {
    costMs = 1;
    queue.add(entries(11, 110));
    expect(queue.applyBatch(0)).toBe(true);
    const first = queue.appliedIndex;
    expect(first).toBeLessThan(110);
    expect([applied, queue.length, wakes]).toEqual([upTo(first), 110 - first, 1]);
    queue.applyBatch(nowMs);
    expect(queue.appliedIndex).toBeGreaterThan(first);
    expect(applied).toEqual(upTo(queue.appliedIndex));
  });

  test('a member that is catching up pauses between batches, unless clients wait for it', async () => {
    costMs = 0.5;
    queue.add(entries(11, 1000));
    queue.applyBatch(0);
    const batchMs = nowMs;
    // Another batch doesn't cut the pause short.
    expect(queue.applyBatch(nowMs)).toBe(false);
    // The pause is longer than the batch, but not much.
    await clock.advance(batchMs);
    expect(wakes).toBe(0);
    await clock.advance(batchMs);
    expect(wakes).toBe(1);
    isAwaited = true;
    expect(queue.applyBatch(nowMs)).toBe(true);
    expect(wakes).toBe(2);
  });

  test('limits the total pause while the backlog stays long', async () => {
    costMs = 0.5;
    const pausedMs = async (): Promise<number> => {
      let ms = 0;
      for (;;) {
        const before = wakes;
        queue.applyBatch(nowMs);
        if (wakes > before) return ms;
        for (; wakes === before; ms++) await clock.advance(1);
      }
    };
    queue.add(entries(11, 10_000));
    expect(await pausedMs()).toBe(2_000);
    expect(queue.length).toBeGreaterThan(5_000);
    // The budget is reset once the queue has been short.
    costMs = 0;
    queue.applyBatch(nowMs);
    expect(queue.length).toBe(0);
    costMs = 0.5;
    queue.add(entries(10_001, 20_000));
    expect(await pausedMs()).toBe(2_000);
  });

  test('caps the pause after the process was suspended', async () => {
    costMs = 10_000;
    queue.add(entries(11, 1000));
    queue.applyBatch(0);
    await clock.advance(20);
    expect(wakes).toBe(1);
  });

  test('waits during backpressure', async () => {
    let free = (): void => {};
    drained = new Promise((resolve) => (free = resolve));
    queue.add(entries(11, 12));
    expect(queue.applyBatch(0)).toBe(false);
    drained = undefined;
    expect(queue.applyBatch(0)).toBe(false);
    free();
    await clock.advance(0);
    expect(wakes).toBe(1);
    expect(queue.applyBatch(0)).toBe(true);
    expect(applied).toEqual([11, 12]);
  });

  test('waits for a long entry, and resumes after it', async () => {
    let end = (_applied: ApplyResult | undefined): void => {};
    long.set(12, new Promise((resolve) => (end = resolve)));
    queue.add(entries(11, 14));
    expect(queue.applyBatch(0)).toBe(true);
    expect(queue.applyBatch(0)).toBe(false);
    expect(applied).toEqual([11]);
    end(APPLIED);
    await clock.advance(0);
    expect(applied).toEqual(upTo(14));
  });

  test.each([
    ['abandoned', (queue: ApplyQueue) => expect(queue.length).toBe(2), undefined],
    ['cleared for a snapshot', (queue: ApplyQueue) => queue.clear(), APPLIED],
  ])('a long entry that is %s does not count as applied', async (_what, meanwhile, outcome) => {
    let end = (_applied: ApplyResult | undefined): void => {};
    long.set(12, new Promise((resolve) => (end = resolve)));
    queue.add(entries(11, 14));
    queue.applyBatch(0);
    meanwhile(queue);
    end(outcome);
    await clock.advance(0);
    expect(applied).toEqual([11]);
    expect(queue.appliedIndex).toBe(11);
  });

  test('continues from a snapshot', () => {
    queue.add(entries(11, 14));
    queue.clear();
    queue.skipTo(20);
    expect([queue.appliedIndex, queue.length]).toEqual([20, 0]);
    queue.add(entries(21, 22));
    queue.applyBatch(0);
    expect(applied).toEqual([21, 22]);
  });

  test('reports a long entry that failed', async () => {
    long.set(11, Promise.reject(new Error('broken')));
    queue.add(entries(11, 12));
    queue.applyBatch(0);
    await clock.advance(0);
    expect(failures.map(({ message }) => message)).toEqual(['broken']);
    expect(applied).toEqual([]);
  });

  test('releases applied entries even if it never runs empty', async () => {
    costMs = 1;
    isAwaited = true;
    const add = (added: Entry[]) => {
      queue.add(added);
      return new WeakRef(added[0] as Entry);
    };
    const first = add(entries(11, 110));
    for (let batch = 0; batch < 20; batch++) {
      queue.applyBatch(nowMs);
      expect(queue.length).toBeGreaterThan(0);
      add(entries(queue.appliedIndex + queue.length + 1, queue.appliedIndex + 100));
    }
    expect(applied).toEqual(entries(11, queue.appliedIndex).map(({ index }) => index));
    await new Promise((resolve) => setImmediate(resolve));
    setFlagsFromString('--expose-gc');
    runInNewContext('gc')();
    expect(first.deref()).toBeUndefined();
  });
});
