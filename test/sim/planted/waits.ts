import { RenderWaitResponse } from '../../../src/proto/generated/render.ts';
import { Renderer } from '../../../src/render/daemon.ts';
import { wrap } from '../wrap.ts';
import type { PlantedBug } from './planted-bug.ts';

/** A host answers a wait as soon as it has no problem to report, as if its last status were its answer. */
export const answerWithoutWaiting: PlantedBug = {
  name: 'answer the fleet without waiting',
  profile: 'waits',
  seeds: 3,
  plant: () => wrap(Renderer.prototype, 'wait', () => async () => RenderWaitResponse.fromPartial({})),
};

/** A host with --ephemeral takes its services for stopped, because it is stopping itself. */
export const leaveWithoutLooking: PlantedBug = {
  name: 'leave beside a running service',
  profile: 'waits',
  seeds: 3,
  plant: () => wrap(Renderer.prototype, 'whyServicesMayRun', () => async () => undefined),
};
