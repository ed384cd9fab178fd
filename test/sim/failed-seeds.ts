/** A seed that once found a bug, with its profile and a description of the bug. */
export interface FailedSeed {
  readonly seed: number;
  readonly profile: string;
  readonly found: string;
}

/**
 * They run again every night. If the simulator draws random numbers differently, a
 * seed produces another run; keep the seeds anyway.
 */
export const FAILED_SEEDS: readonly FailedSeed[] = [
  {
    seed: 39,
    profile: 'crashes',
    found: 'a killed start had renamed the state without syncing the name, which was lost with the power',
  },
  {
    seed: 78,
    profile: 'crashes',
    found: 'the same for the data directory: its member was created again after the others had met it',
  },
  {
    seed: 84,
    profile: 'crashes',
    found: 'the same, and it led to two leaders in one term',
  },
  { seed: 157, profile: 'crashes', found: 'as 78' },
  { seed: 195, profile: 'crashes', found: 'as 78' },
  {
    seed: 29,
    profile: 'clocks',
    found: 'a deposed leader made the next one revoke a lease that it had renewed',
  },
  { seed: 32, profile: 'clocks', found: 'as 29' },
  { seed: 37, profile: 'stale', found: 'as 29' },
  {
    seed: 98_391,
    profile: 'membership',
    found: 'a lagging member gave a joining one the ID of the member that had used its URL before',
  },
  {
    seed: 359_616_701_408,
    profile: 'clocks',
    found: 'a member read its closed state when a peer called while it was stopping',
  },
  {
    seed: 513,
    profile: 'rollouts',
    found: 'a host that had not received a key joined the rollout of that key, because it was deleted again',
  },
];
