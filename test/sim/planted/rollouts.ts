import { SlotCoordinator } from '../../../src/fleet/rollout/slot-coordinator.ts';
import { wrap } from '../wrap.ts';
import type { PlantedBug } from './planted-bug.ts';

/**
 * A host releases its rollout slot as soon as it is granted, instead of after the service has been healthy for a while.
 */
export const releaseSlotEarly: PlantedBug = {
  name: 'release a rollout slot early',
  profile: 'rollouts',
  seeds: 5,
  plant: () =>
    wrap(
      SlotCoordinator.prototype,
      'acquire',
      (acquire) =>
        async function (this: SlotCoordinator, request) {
          const admission = await acquire.call(this, request);
          if (admission.status === 'granted')
            await this.report({
              ...request,
              outcome: { type: 'unchanged' },
              isWaiting: false,
              behind: ['/out/web'],
            });
          return admission;
        },
    ),
};

/** A host assumes that its cached keys are those of the rollout's revision. */
export const renderStaleKeys: PlantedBug = {
  name: 'render stale keys in a rollout',
  profile: 'rollouts',
  from: 11,
  seeds: 30,
  plant: () =>
    wrap(
      SlotCoordinator.prototype,
      'acquire',
      (acquire) =>
        function (this: SlotCoordinator, request) {
          return acquire.call(this, { ...request, watchedSince: 0, subtrees: [], keyCount: 0 });
        },
    ),
};

/** A host doesn't report that its service has rejected the change. */
export const hideRolloutFailure: PlantedBug = {
  name: 'hide a failure from the rollout',
  profile: 'rollouts',
  seeds: 10,
  plant: () =>
    wrap(
      SlotCoordinator.prototype,
      'report',
      (report) =>
        function (this: SlotCoordinator, state) {
          return report.call(this, { ...state, outcome: state.outcome && { type: 'unchanged' } });
        },
    ),
};

/** A new host renders the newest keys, whatever has become of them on other hosts. */
export const exemptNewHosts: PlantedBug = {
  name: 'exempt new hosts from a halt',
  profile: 'rollouts',
  seeds: 30,
  plant: () =>
    wrap(
      SlotCoordinator.prototype,
      'acquire',
      (acquire) =>
        async function (this: SlotCoordinator, request) {
          return request.isInUse ? await acquire.call(this, request) : { status: 'granted' };
        },
    ),
};
