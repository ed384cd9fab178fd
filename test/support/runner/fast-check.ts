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
 * fast-check with this run's seed; vitest.config.ts aliases the package to this module. A fixed seed always generates
 * the same inputs, so only nightly runs, which use new seeds, do the full number of runs.
 */
export default { ...fc, assert };
