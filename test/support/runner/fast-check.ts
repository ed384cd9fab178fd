import { createRequire } from 'node:module';
import { repeats, SEED } from '../nightly.js';

const { default: fc } = createRequire(import.meta.url)('fast-check') as typeof import('fast-check');
fc.configureGlobal({ seed: SEED });

const DEFAULT_RUNS = 100;

function assert(
  property: Parameters<typeof fc.assert>[0],
  parameters: Parameters<typeof fc.assert>[1] = {},
): ReturnType<typeof fc.assert> {
  return fc.assert(property, { ...parameters, numRuns: repeats(parameters.numRuns ?? DEFAULT_RUNS) });
}

/**
 * fast-check with the seed of this run: vitest.config.ts puts this module in its place. The same seed makes the same inputs
 * again, so that only nightly runs, which have new ones, try all that a test asks for.
 */
export default { ...fc, assert };
