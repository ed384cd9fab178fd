import { assert } from '../../lib/index.js';
import type { Activation } from './service.js';
import type { ServiceResult } from './types.js';

/**
 * The activation of a service whose reload can't be divided into operations: `reload` does all of it, and ends with the
 * result. `run` must not reject. `release` is called when the activation ends.
 */
export function singleStep(run: () => Promise<ServiceResult>, release?: () => void): Activation {
  let result: ServiceResult | undefined;
  const neverNeeded = (): Promise<never> => Promise.reject(new Error('this service is only ever reloaded'));
  return {
    checksFirst: true,
    first: 'reload',
    async reload() {
      result = await run();
      return result.status === 'stopped' ? 'stopped' : 'end';
    },
    update: neverNeeded,
    restart: neverNeeded,
    stopAndStart: neverNeeded,
    start: neverNeeded,
    prove: neverNeeded,
    monitor: neverNeeded,
    // No timeout depends on the duration of the check.
    setCheckMs() {},
    async end() {
      release?.();
      assert(result !== undefined, 'an activation ends after its reload');
      return result;
    },
    async cancel() {
      release?.();
      return result ?? { output: '', notified: false, steps: [] };
    },
  };
}
