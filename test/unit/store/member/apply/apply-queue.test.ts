import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { beforeEach, describe, expect, it } from 'vitest';
import { type Entry, EntryType } from '../../../../../src/proto/generated/raft.js';
import { ApplyQueue } from '../../../../../src/store/member/apply/apply-queue.js';
import type { Applied } from '../../../../../src/store/member/apply/entry-applier.js';
import { VirtualClock } from '../../../../sim/clock.js';

const APPLIED: Applied = { id: undefined };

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
  let leads: boolean;
  let wakes: number;
  let applied: number[];
  let room: Promise<void> | undefined;
  let long: Map<number, Promise<Applied | undefined>>;
  let failures: Error[];
  let queue: ApplyQueue;

  beforeEach(() => {
    clock = new VirtualClock();
    nowMs = 0;
    costMs = 0;
    leads = false;
    wakes = 0;
    applied = [];
    room = undefined;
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
        applyRoom: () => room,
        applied: ({ index }) => applied.push(index),
        leads: () => leads,
        wake: () => wakes++,
        goOn: () => queue.applySome(nowMs),
        guard: (work) => work(),
        failed: (reason) => failures.push(reason),
      },
      10,
    );
  });

  const upTo = (index: number) => entries(11, index).map((entry) => entry.index);

  it('applies in order, what is added meanwhile too', () => {
    expect(queue.applySome(0)).toBe(false);
    queue.add(entries(11, 13));
    queue.add(entries(14, 15));
    expect(queue.length).toBe(5);
    expect(queue.applySome(0)).toBe(true);
    expect(applied).toEqual(upTo(15));
    expect([queue.appliedIndex, queue.length, wakes]).toEqual([15, 0, 0]);
  });

  it('stops when its time is over, and goes on in the next turn', () => {
    costMs = 1;
    queue.add(entries(11, 60));
    expect(queue.applySome(0)).toBe(true);
    expect([queue.appliedIndex, queue.length, wakes]).toEqual([26, 34, 1]);
    queue.applySome(nowMs);
    expect(queue.appliedIndex).toBe(42);
  });

  it('a member that catches up rests between turns; one that leads never does', async () => {
    costMs = 0.5;
    queue.add(entries(11, 1000));
    queue.applySome(0);
    expect(queue.appliedIndex).toBe(26);
    // Other reasons for a turn don't cut the rest short.
    expect(queue.applySome(nowMs)).toBe(false);
    expect(wakes).toBe(0);
    // Half as long again as the turn took.
    await clock.advance(11);
    expect(wakes).toBe(0);
    await clock.advance(1);
    expect(wakes).toBe(1);
    leads = true;
    queue.applySome(nowMs);
    expect([queue.appliedIndex, wakes]).toEqual([42, 2]);
  });

  it('a backlog that stays long is not rested upon for ever', async () => {
    costMs = 0.5;
    const restedMs = async (): Promise<number> => {
      let ms = 0;
      for (;;) {
        const before = wakes;
        queue.applySome(nowMs);
        if (wakes > before) return ms;
        for (; wakes === before; ms++) await clock.advance(1);
      }
    };
    queue.add(entries(11, 10_000));
    expect(await restedMs()).toBe(2_000);
    expect(queue.length).toBeGreaterThan(5_000);
    // Once it has been short, the next long one is another.
    costMs = 0;
    queue.applySome(nowMs);
    expect(queue.length).toBe(0);
    costMs = 0.5;
    queue.add(entries(10_001, 20_000));
    expect(await restedMs()).toBe(2_000);
  });

  it('does not rest for long after the process stood still', async () => {
    costMs = 10_000;
    queue.add(entries(11, 1000));
    queue.applySome(0);
    await clock.advance(20);
    expect(wakes).toBe(1);
  });

  it('waits for room', async () => {
    let free = (): void => {};
    room = new Promise((resolve) => (free = resolve));
    queue.add(entries(11, 12));
    expect(queue.applySome(0)).toBe(false);
    room = undefined;
    expect(queue.applySome(0)).toBe(false);
    free();
    await clock.advance(0);
    expect(wakes).toBe(1);
    expect(queue.applySome(0)).toBe(true);
    expect(applied).toEqual([11, 12]);
  });

  it('waits for a long entry, and goes on after it', async () => {
    let end = (_applied: Applied | undefined): void => {};
    long.set(12, new Promise((resolve) => (end = resolve)));
    queue.add(entries(11, 14));
    expect(queue.applySome(0)).toBe(true);
    expect(queue.applySome(0)).toBe(false);
    expect(applied).toEqual([11]);
    end(APPLIED);
    await clock.advance(0);
    expect(applied).toEqual(upTo(14));
  });

  it.each([
    ['given up', (queue: ApplyQueue) => expect(queue.length).toBe(2), undefined],
    ['of a state that was replaced', (queue: ApplyQueue) => queue.drop(), APPLIED],
  ])('a long entry that is %s counts for nothing', async (_what, meanwhile, outcome) => {
    let end = (_applied: Applied | undefined): void => {};
    long.set(12, new Promise((resolve) => (end = resolve)));
    queue.add(entries(11, 14));
    queue.applySome(0);
    meanwhile(queue);
    end(outcome);
    await clock.advance(0);
    expect(applied).toEqual([11]);
    expect(queue.appliedIndex).toBe(11);
  });

  it('goes on from a snapshot', () => {
    queue.add(entries(11, 14));
    queue.drop();
    queue.skipTo(20);
    expect([queue.appliedIndex, queue.length]).toEqual([20, 0]);
    queue.add(entries(21, 22));
    queue.applySome(0);
    expect(applied).toEqual([21, 22]);
  });

  it('tells of a long entry that failed', async () => {
    long.set(11, Promise.reject(new Error('broken')));
    queue.add(entries(11, 12));
    queue.applySome(0);
    await clock.advance(0);
    expect(failures.map(({ message }) => message)).toEqual(['broken']);
    expect(applied).toEqual([]);
  });

  it('lets go of applied entries even if it never runs empty', async () => {
    costMs = 1;
    leads = true;
    const add = (added: Entry[]) => {
      queue.add(added);
      return new WeakRef(added[0] as Entry);
    };
    const first = add(entries(11, 30));
    for (let next = 31; next < 200; next += 16) {
      queue.applySome(nowMs);
      expect(queue.length).toBe(4);
      add(entries(next, next + 15));
    }
    expect(applied).toEqual(entries(11, queue.appliedIndex).map(({ index }) => index));
    await new Promise((resolve) => setImmediate(resolve));
    setFlagsFromString('--expose-gc');
    runInNewContext('gc')();
    expect(first.deref()).toBeUndefined();
  });
});
