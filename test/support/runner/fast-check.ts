// fast-check with this run's seed. vitest.config.ts aliases the package to this module, which so needs its path.
import * as fc from '../../../node_modules/fast-check/lib/fast-check.js';
import { repeats, SEED } from '../nightly.ts';

export * from '../../../node_modules/fast-check/lib/fast-check.js';

fc.configureGlobal({ seed: SEED });

const DEFAULT_RUNS = 100;

/** A fixed seed always generates the same inputs, so only nightly runs, which use new seeds, do the full number of runs. */
export function assert(
  property: Parameters<typeof fc.assert>[0],
  parameters: Parameters<typeof fc.assert>[1] = {},
): ReturnType<typeof fc.assert> {
  return fc.assert(property, { ...parameters, numRuns: repeats(parameters.numRuns ?? DEFAULT_RUNS) });
}
