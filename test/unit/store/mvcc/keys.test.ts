import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { toByteString } from '../../../../src/lib/bytes.ts';
import {
  endOfRun,
  eventKey,
  keyFits,
  keyOfLeaseKey,
  keyOfPast,
  keyOfRun,
  leaseKeyKey,
  pastKey,
  revisionOfEvent,
  runBounds,
  runKey,
} from '../../../../src/store/mvcc/keys.ts';

const key = fc.oneof(
  fc.uint8Array({ minLength: 1, maxLength: 6 }).map((bytes) => toByteString(Buffer.from(bytes))),
  fc.string({ unit: fc.constantFrom('\0', '\u0001', '\u00ff'), minLength: 1, maxLength: 5 }),
);
const revision = fc.integer({ min: 0, max: 2 ** 47 });
const sign = (a: string | number, b: string | number): number => (a < b ? -1 : a > b ? 1 : 0);

test('sorts runs by key and previous versions by revision, and reads them back', async () => {
  await fc.assert(
    fc.property(key, revision, key, revision, (a, atA, b, atB) => {
      expect(sign(runKey(a, atA), runKey(b, atB))).toBe(sign(a, b) || sign(atA, atB));
      expect(keyOfRun(runKey(a, atA))).toBe(a);
      expect(endOfRun(runKey(a, atA))).toBe(atA);
      expect(sign(pastKey(atA, a), pastKey(atB, b))).toBe(sign(atA, atB) || sign(a, b));
      expect(keyOfPast(pastKey(atA, a))).toBe(a);
      expect(keyOfLeaseKey(leaseKeyKey(-3n, a))).toBe(a);
    }),
    { numRuns: 2_000 },
  );
});

test('finds exactly the versions of a range of keys between escaped bounds', async () => {
  await fc.assert(
    fc.property(key, revision, key, key, (name, at, start, end) => {
      const bounds = runBounds({ start, end });
      const composite = runKey(name, at);
      const inside = composite >= bounds.start && bounds.end !== undefined && composite < bounds.end;
      expect(inside).toBe(name >= start && name < end);
    }),
    { numRuns: 2_000 },
  );
});

test('keeps the order of a bound that is longer than any key', async () => {
  const long = fc.constantFrom(
    '\0'.repeat(1_901),
    `${'\0'.repeat(950)}a`,
    'a'.repeat(1_901),
    `${'a'.repeat(1_900)}\0`,
  );
  const stored = fc.constantFrom(
    '\0'.repeat(950),
    '\0'.repeat(949),
    'a'.repeat(1_900),
    'a'.repeat(1_899),
    'a',
    'b',
    `${'a'.repeat(1_898)}\0`,
  );
  await fc.assert(
    fc.property(stored, revision, long, (name, at, bound) => {
      expect(keyFits(name)).toBe(true);
      const { start } = runBounds({ start: bound, end: undefined });
      expect(runKey(name, at).length).toBeLessThan(1_978);
      expect(runKey(name, at) >= start).toBe(name >= bound);
    }),
  );
});

test('sorts events by revision, then position', async () => {
  await fc.assert(
    fc.property(revision, fc.nat(), revision, fc.nat(), (a, subA, b, subB) => {
      expect(sign(eventKey(a, subA), eventKey(b, subB))).toBe(sign(a, b) || sign(subA, subB));
      expect(revisionOfEvent(eventKey(a, subA))).toBe(a);
    }),
  );
});
