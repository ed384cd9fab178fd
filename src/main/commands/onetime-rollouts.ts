// What onetime.ts loads only if a resource has a rollout, and the keys come from a store with etcd's API.

import type { SourceSpec } from '../../backends/index.ts';
import { FleetSlots, FleetStore } from '../../fleet/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import type { RolloutSlots } from '../../render/index.ts';

/**
 * Connects to the store that has the records of the rollouts.
 * @throws `usage` if the backend's settings can't be used.
 */
export async function openRollouts(
  source: SourceSpec,
  clock: Clock,
  log: Log,
): Promise<{ readonly slots: RolloutSlots; close(): Promise<void> }> {
  const store = new FleetStore({ member: undefined, source, clock, log });
  // Unlike a request for a slot, this doesn't give up after a second, and doesn't retry.
  await store.client();
  // A read-only run is no host of the fleet, so it needs no name.
  const slots = new FleetSlots({ name: () => '', store, clock, log });
  return { slots, close: () => slots.close().then(() => store.close()) };
}
