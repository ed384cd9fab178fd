import type { FleetApi } from '../../../../src/fleet/api.ts';
import { ProcessLeases } from '../../../../src/fleet/leases/process-leases.ts';
import type { QueueDeps } from '../../../../src/fleet/queue/queue.ts';
import { Session } from '../../../../src/fleet/queue/session.ts';
import type { Clock } from '../../../../src/lib/io/index.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';

/** What a process needs to wait in queues. Each process must have another `id`. */
export function queueDeps(api: FleetApi, clock: Clock, id: number): QueueDeps {
  const leases = new ProcessLeases({ pid: 1, host: id + 1, isRunning: () => true }, new Prng(1));
  const deps = { api, clock, leases, random: new Prng(id + 1) };
  return { ...deps, session: new Session(deps) };
}
