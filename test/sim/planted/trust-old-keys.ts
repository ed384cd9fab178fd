import { SlotCoordinator } from '../../../src/fleet/rollout/slot-coordinator.js';
import { wrap } from '../wrap.js';
import type { Planted } from './types.js';

/** A host takes the keys that it has for those of the rollout's revision. */
export const trustOldKeys: Planted = {
  name: 'trust old keys',
  profile: 'rollouts',
  seeds: 10,
  plant: () =>
    wrap(
      SlotCoordinator.prototype,
      'acquire',
      (acquire) =>
        function (this: SlotCoordinator, request) {
          return acquire.call(this, {
            ...request,
            watchedSince: 0,
            observedRevision: Number.MAX_SAFE_INTEGER,
          });
        },
    ),
};
