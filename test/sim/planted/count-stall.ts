import { LeaseClock } from '../../../src/store/lease/lease-clock.js';
import { ProcessClock } from '../process-clock.js';
import { wrap } from '../wrap.js';
import type { Planted } from './types.js';

/** Leases expire by the system's clock, which also runs while the leader can't take renewals. */
export const countStall: Planted = {
  name: 'count a stall against leases',
  profile: 'stalls3',
  seeds: 3,
  plant: () =>
    wrap(LeaseClock.prototype, 'monotonicMs', () => () => ProcessClock.current?.monotonicMs() ?? 0),
};
