import { SlotCoordinator } from '../../../src/fleet/rollout/slot-coordinator.js';
import { wrap } from '../wrap.js';
import type { Planted } from './types.js';

/** A host doesn't tell the others that its service has refused the change. */
export const keepFailureSecret: Planted = {
  name: 'keep a failure secret',
  profile: 'rollouts',
  seeds: 10,
  plant: () =>
    wrap(
      SlotCoordinator.prototype,
      'release',
      (release) =>
        function (this: SlotCoordinator, rollout) {
          return release.call(this, rollout, undefined);
        },
    ),
};
