import { WatchProgress } from '../../../src/server/grpc/services/watch/progress.ts';
import { WatchSubscription } from '../../../src/server/grpc/services/watch/subscription.ts';
import { wrap } from '../wrap.ts';
import type { PlantedBug } from './planted-bug.ts';

/** A lagging member reports its revision to a watcher that has already received later ones from another member. */
export const progressBeforeStart: PlantedBug = {
  name: 'report progress before the start of a watcher',
  profile: 'network',
  seeds: 5,
  plant: () => wrap(WatchProgress.prototype, 'hasStarted', () => () => true),
};

/** A watcher that is still catching up is reported to be at the store's revision. */
export const progressOvertakesEvents: PlantedBug = {
  name: 'report progress ahead of events',
  profile: 'busy',
  seeds: 10,
  plant: () => {
    const { prototype } = WatchSubscription;
    const original = Object.getOwnPropertyDescriptor(prototype, 'synced');
    if (original === undefined) throw new Error('there is no getter synced to replace');
    Object.defineProperty(prototype, 'synced', { get: () => true });
    return () => void Object.defineProperty(prototype, 'synced', original);
  },
};
