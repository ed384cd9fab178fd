import { describe, expect, test } from 'vitest';
import { TimerQueue } from '../../../../src/render/reconcile/timer-queue.ts';
import { ManualClock } from '../../../support/clocks.ts';

function queueOf(onDue: (tasks: readonly string[]) => void) {
  const clock = new ManualClock();
  return { clock, queue: new TimerQueue(clock, onDue) };
}

describe('TimerQueue', () => {
  test('keeps one task for each key, behind one timer, until it is closed', () => {
    const due: string[] = [];
    const { clock, queue } = queueOf((tasks) => due.push(...tasks));
    const [a, b, c] = [{}, {}, {}];
    queue.set(a, 1_100, 'replaced');
    queue.set(b, 1_200, 'b');
    queue.set(a, 1_300, 'a');
    queue.set(c, 9_000, 'c');
    expect([queue.dueAtMs(a), clock.timers]).toEqual([1_300, 1]);
    clock.advance(500);
    expect([due, queue.dueAtMs(a)]).toEqual([['b', 'a'], undefined]);
    queue.close();
    queue.set(a, 2_000, 'late');
    expect(clock.timers).toBe(0);
  });

  test('ends a debounce window after a quiet period, or at its deadline', () => {
    const at: number[] = [];
    const { clock, queue } = queueOf((due) => {
      for (const _ of due) at.push(clock.monotonicMs() - 1000);
    });
    const key = {};
    const change = (): void => queue.debounce(key, { minMs: 100, maxMs: 250 }, 'task');
    change();
    clock.advance(50);
    change();
    clock.advance(200);
    expect(at).toEqual([150]);
    for (let times = 0; times < 6; times++) {
      change();
      clock.advance(50);
    }
    expect(at).toEqual([150, 500]);
  });

  test('wakes those that wait together in one turn, however many they are', () => {
    const counts: number[] = [];
    const { clock, queue } = queueOf((due) => counts.push(due.length));
    const wait = { minMs: 100, maxMs: 100, together: true };
    const keys = Array.from({ length: 1000 }, () => ({}));
    for (const [at, key] of keys.entries()) {
      if (at % 100 === 0) clock.advance(5);
      queue.debounce(key, wait, 'task');
    }
    for (const key of keys.slice(0, 10)) queue.delete(key);
    clock.advance(100);
    expect(counts.filter((count) => count > 0)).toEqual([990]);
    expect(clock.timers).toBe(0);
  });
});
