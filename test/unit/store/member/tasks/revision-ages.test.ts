import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RevisionAges } from '../../../../../src/store/member/tasks/revision-ages.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

test('a revision is old once the retention has passed since it was the newest', () => {
  const ages = new RevisionAges(HOUR, 5_000, []);
  for (let minute = 0; minute < 60; minute++) ages.mark(5_000 + minute * MINUTE, 100 + minute);
  expect(ages.oldRevision(5_000 + HOUR - 1)).toBeUndefined();
  expect(ages.oldRevision(5_000 + HOUR)).toBe(100);
  // Marks are six minutes apart.
  expect(ages.oldRevision(5_000 + HOUR + 11 * MINUTE)).toBe(106);
});

test('a restarted process continues from the last mark, by its own clock', () => {
  const first = new RevisionAges(HOUR, 0, []);
  for (let minute = 0; minute <= 30; minute++) first.mark(minute * MINUTE, 100 + minute);
  const second = new RevisionAges(HOUR, 777 * HOUR, first.marks);
  expect(second.oldRevision(777 * HOUR + 30 * MINUTE - 1)).toBeUndefined();
  expect(second.oldRevision(777 * HOUR + 30 * MINUTE)).toBe(100);
});

test('marks are bounded, and never overestimate the age of a revision', async () => {
  const steps = fc.array(fc.record({ ms: fc.integer({ min: 1, max: 3 * HOUR }), puts: fc.nat(5) }), {
    maxLength: 3_000,
    size: 'max',
  });
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 400 * HOUR }), steps, (ageMs, list) => {
      const ages = new RevisionAges(ageMs, 0, []);
      const newest: { ms: number; revision: number }[] = [];
      let ms = 0;
      let revision = 1;
      for (const step of list) {
        ms += step.ms;
        revision += step.puts;
        newest.push({ ms, revision });
        ages.mark(ms, revision);
      }
      const old = newest.findLast((sample) => sample.ms <= ms - ageMs)?.revision;
      const found = ages.oldRevision(ms);
      expect(ages.marks.length).toBeLessThanOrEqual(1_002);
      if (found !== undefined) expect(found).toBeLessThanOrEqual(old ?? 0);
    }),
    { numRuns: 20 },
  );
});
