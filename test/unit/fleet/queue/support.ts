import type { FleetApi } from '../../../../src/fleet/api.js';
import { ProcessLeases } from '../../../../src/fleet/leases/process-leases.js';
import type { QueueDeps } from '../../../../src/fleet/queue/queue.js';
import { Session } from '../../../../src/fleet/queue/session.js';
import type { Clock } from '../../../../src/lib/io/index.js';
import { Prng } from '../../../../src/store/raft/prng.js';

/** What a process needs to wait in queues. Each process must have another `id`. */
export function queueDeps(api: FleetApi, clock: Clock, id: number): QueueDeps {
  const leases = new ProcessLeases({ pid: 1, host: id + 1, isRunning: () => true }, new Prng(1));
  const deps = { api, clock, leases, random: new Prng(id + 1) };
  return { ...deps, session: new Session(deps) };
}
