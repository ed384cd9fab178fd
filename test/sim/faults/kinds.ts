/** All faults that a run can cause. */
export type FaultKind =
  // Processes and machines.
  | 'kill'
  | 'killAtStep'
  | 'killAll'
  | 'power'
  | 'stop'
  | 'powerAtStep'
  | 'powerAll'
  | 'pause'
  | 'pauseLeader'
  | 'pauseAll'
  | 'jumpWall'
  | 'strandLeader'
  | 'strandPair'
  // The network.
  | 'partition'
  | 'oneWay'
  | 'isolate'
  | 'isolateLeader'
  | 'mend'
  // Disks.
  | 'slowDisk'
  | 'failDisk'
  | 'fullDisk'
  | 'wipe'
  // Actions of operators.
  | 'transfer'
  | 'compact'
  | 'addLearner'
  | 'addVoter'
  | 'promote'
  | 'remove'
  | 'update';
