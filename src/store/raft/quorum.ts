import type { NodeId } from './types.ts';

/** The smallest number of members that is a majority of `voters`. */
export function majority(voters: number): number {
  return (voters >> 1) + 1;
}

/**
 * The highest index that a majority has reached, given each voter's index (Raft paper, section 5.3). Returns 0 without
 * voters.
 */
export function quorumIndex(matches: readonly number[]): number {
  if (matches.length <= 1) return matches[0] ?? 0;
  const descending = matches.toSorted((a, b) => b - a);
  return descending[majority(matches.length) - 1] as number;
}

export type VoteResult = 'won' | 'lost' | 'pending';

/** The state of an election. Votes of members that aren't voters are ignored. */
export function voteResult(voters: ReadonlySet<NodeId>, votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  let granted = 0;
  let rejected = 0;
  for (const voter of voters) {
    const vote = votes.get(voter);
    if (vote === true) granted++;
    else if (vote === false) rejected++;
  }
  const needed = majority(voters.size);
  if (granted >= needed) return 'won';
  // Without voters an election can't be won.
  return voters.size - rejected < needed ? 'lost' : 'pending';
}

/** Whether the members in `ids` include a majority of the voters. */
export function hasQuorum(voters: ReadonlySet<NodeId>, ids: ReadonlySet<NodeId>): boolean {
  let count = 0;
  for (const voter of voters) if (ids.has(voter)) count++;
  return count >= majority(voters.size);
}
