import { LeaseClock } from '../../../src/store/lease/lease-clock.ts';
import { Lessor } from '../../../src/store/lease/lessor.ts';
import type { Machine } from '../machine.ts';
import { ProcessClock } from '../process-clock.ts';
import { wrap } from '../wrap.ts';
import type { PlantedBug } from './planted-bug.ts';

const machines = new WeakMap<ProcessClock, Machine>();

/** Every member expires leases by its own clock, although only the leader knows about renewals. */
export const expireOnFollower: PlantedBug = {
  name: 'expire a lease on a follower',
  profile: 'clocks',
  seeds: 10,
  wrapPorts: (ports, machine) => {
    if (ports.clock instanceof ProcessClock) machines.set(ports.clock, machine);
    return ports;
  },
  plant: () =>
    wrap(
      Lessor.prototype,
      'grant',
      (grant) =>
        function (this: Lessor, txn, id, ttl) {
          grant.call(this, txn, id, ttl);
          const process = ProcessClock.current;
          process?.schedule(ttl * 1_000, () => {
            const member = machines.get(process)?.member;
            if (member !== undefined && member.leader !== member.identity.memberId)
              member.leases.revoke({ ID: id }).catch(() => undefined);
          });
        },
    ),
};

/** Leases expire by the system's clock, which also runs while the leader can't renew them. */
export const countStall: PlantedBug = {
  name: 'count a stall against leases',
  profile: 'stalls3',
  seeds: 3,
  plant: () =>
    wrap(LeaseClock.prototype, 'monotonicMs', () => () => ProcessClock.current?.monotonicMs() ?? 0),
};
