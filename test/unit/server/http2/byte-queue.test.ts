import fc from 'fast-check';
import { expect, it } from 'vitest';
import { ByteQueue } from '../../../../src/server/http2/byte-queue.js';

it('returns the bytes in the order in which they were pushed, however they are divided', () => {
  const step = fc.oneof(fc.uint8Array({ maxLength: 8 }), fc.integer({ min: 1, max: 12 }));
  fc.assert(
    fc.property(fc.array(step, { maxLength: 300, size: 'max' }), (steps) => {
      const queue = new ByteQueue();
      const expected: number[] = [];
      for (const step of steps) {
        if (typeof step === 'number') {
          const bytes = queue.shift(step);
          expect(bytes.length).toBeLessThanOrEqual(step);
          expect(bytes.length > 0).toBe(expected.length > 0);
          expect([...bytes]).toEqual(expected.splice(0, bytes.length));
        } else {
          queue.push(Buffer.from(step));
          expected.push(...step);
        }
        expect(queue.length).toBe(expected.length);
      }
    }),
    { numRuns: 30 },
  );
});
