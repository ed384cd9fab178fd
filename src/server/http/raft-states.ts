/** etcd's names for the roles of a member. */
export const RAFT_STATES = {
  leader: 'StateLeader',
  follower: 'StateFollower',
  candidate: 'StateCandidate',
  'pre-candidate': 'StatePreCandidate',
} as const;
