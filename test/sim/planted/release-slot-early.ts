import { SlotCoordinator } from '../../../src/fleet/rollout/slot-coordinator.js';
import { wrap } from '../wrap.js';
import type { Planted } from './types.js';

/** A host releases its slot as soon as it has it, instead of after the service has been healthy for a while. */
export const releaseSlotEarly: Planted = {
  name: 'release a slot early',
  profile: 'rollouts',
  seeds: 5,
  plant: () =>
    wrap(
      SlotCoordinator.prototype,
      'acquire',
      (acquire) =>
        async function (this: SlotCoordinator, request) {
          const admission = await acquire.call(this, request);
          if (admission.status === 'granted') await this.release(request.rollout, undefined);
          return admission;
        },
    ),
};
