/**
 * Leases, as in etcd's `lease` package, and the leases behind the TTLs of the v2 API.
 *
 * Grants and revocations are log entries, so all members agree on which leases exist. Deadlines aren't replicated: only
 * the leader keeps them, and it proposes to revoke a lease whose deadline has passed. A lease may expire late but never
 * early: a new leader restarts every TTL, and time during which the leader was stalled isn't counted.
 *
 * Start with `lessor.ts`, whose `expired()` finds the leases to revoke; `lease-clock.ts` handles stalls.
 */

export { LeaseClock } from './lease-clock.ts';
export { Lessor } from './lessor.ts';
export { nodeExpiry, ttlNodePath } from './ttl-nodes.ts';
