/** TODO: what it is, what it guarantees, where to start reading. */

export { LeaseClock } from './lease-clock.js';
export { Lessor } from './lessor.js';
export { nodeExpiry, ttlNodePath } from './ttl-nodes.js';
