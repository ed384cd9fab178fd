import { describe, expect, test } from 'vitest';
import { runInSlices, runToCompletion, SliceBudget, type Sliced } from '../../../src/lib/sliced.ts';

function* count(to: number, pace: SliceBudget): Sliced<number> {
  let sum = 0;
  for (let at = 1; at <= to; at++) {
    sum += at;
    if (pace.consume(1)) yield;
  }
  return sum;
}

describe('work in slices', () => {
  test('comes to the same at once and in slices, and says at once what is short', async () => {
    let turns = 0;
    const clock = {
      async yield(): Promise<void> {
        turns++;
      },
    };
    expect(runToCompletion(count(100, new SliceBudget(7)))).toBe(5_050);
    expect(runInSlices(count(6, new SliceBudget(7)), clock)).toBe(21);
    expect(turns).toBe(0);
    expect(await runInSlices(count(100, new SliceBudget(7)), clock)).toBe(5_050);
    expect(turns).toBe(14);
  });

  test('rejects with what a later slice throws', async () => {
    const work = function* (): Sliced<void> {
      yield;
      throw new Error('later');
    };
    await expect(runInSlices(work(), { yield: () => Promise.resolve() })).rejects.toThrow('later');
  });

  test('cuts by rows and by bytes', () => {
    const pace = new SliceBudget(10);
    expect([pace.consume(9), pace.consume(1), pace.consume(9)]).toEqual([false, true, false]);
    expect(pace.consume(0, 4_096)).toBe(true);
    expect(pace.consume(0, 40 * 4_096)).toBe(true);
    expect(pace.consume(9.5)).toBe(false);
  });
});
