import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DeadlineHeap } from '../../../../src/store/lease/deadline-heap.ts';

test('pops items in the order of their deadlines', async () => {
  await fc.assert(
    fc.property(fc.array(fc.oneof(fc.nat(50), fc.constant('pop' as const)), { maxLength: 80 }), (steps) => {
      const heap = new DeadlineHeap<number>();
      const model: number[] = [];
      for (const step of steps) {
        if (step === 'pop') {
          model.sort((a, b) => a - b);
          expect(heap.earliestMs).toBe(model[0] ?? Number.POSITIVE_INFINITY);
          expect(heap.pop()).toBe(model.shift());
        } else {
          heap.push(step, step);
          model.push(step);
        }
        expect(heap.size).toBe(model.length);
      }
    }),
    { numRuns: 500 },
  );
});
