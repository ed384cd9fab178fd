import { expect, test } from 'vitest';
import { describeViolation } from '../report.ts';
import { runRendererSeed } from './run.ts';

// A few seeds, without the simulator's build. ../simulator.test.ts runs many more, and plants bugs.
const SEEDS = Array.from({ length: 12 }, (_, at) => at + 1);

test.each(SEEDS)('the renderer violates no invariant with seed %i', async (seed) => {
  const result = await runRendererSeed(seed);
  expect(result.violation, describeViolation(result)).toBeUndefined();
});

test('a seed has the same trace again, whatever ran before it', async () => {
  const { hash } = await runRendererSeed(1);
  expect((await runRendererSeed(2)).hash).not.toBe(hash);
  expect((await runRendererSeed(1)).hash).toBe(hash);
});
