// The layout of the lease IDs of `ProcessLeases`. The page imports this file too.

/** The lowest bits of an ID count the leases of a process, and the others identify the process. */
export const COUNTER_BITS = 17n;

export function areOfOneProcess(a: bigint, b: bigint): boolean {
  return a !== b && a >> COUNTER_BITS === b >> COUNTER_BITS;
}
