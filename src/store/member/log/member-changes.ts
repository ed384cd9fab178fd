import { ConfetdError, etcdError, unreachable } from '../../../lib/index.js';
import { MemberChange, MemberChange_Kind } from '../../../proto/generated/member.js';
import { type ConfChange, ConfChangeType } from '../../../proto/generated/raft.js';
import type { ConfChangeRejection, ProposalRejection } from '../../raft/index.js';

/** Creates the raft entry for a membership change. */
export function toConfChange(change: MemberChange): ConfChange {
  return {
    id: 0n,
    type: confChangeType(change),
    nodeId: change.member?.id ?? 0n,
    context: MemberChange.encode(change).finish(),
  };
}

function confChangeType({ kind, member }: MemberChange): ConfChangeType {
  switch (kind) {
    case MemberChange_Kind.ADD:
      return member?.isLearner === true ? ConfChangeType.ADD_LEARNER_NODE : ConfChangeType.ADD_NODE;
    case MemberChange_Kind.PROMOTE:
      return ConfChangeType.ADD_NODE;
    case MemberChange_Kind.REMOVE:
      return ConfChangeType.REMOVE_NODE;
    case MemberChange_Kind.UPDATE:
      return ConfChangeType.UPDATE_NODE;
    default:
      return unreachable(kind);
  }
}

/** Converts raft's reason for refusing a proposal into etcd's error. */
export function proposalRefusal(why: ProposalRejection): ConfetdError {
  switch (why) {
    case 'uncommitted log is full':
      return etcdError('tooManyRequests');
    case 'leadership is being transferred':
      return etcdError('leaderChanged');
    case 'no leader':
    case 'not a voter':
      return etcdError('noLeader');
    default:
      return unreachable(why);
  }
}

export function confChangeRefusal(why: ConfChangeRejection): ConfetdError {
  if (why === 'a configuration change is pending') {
    return new ConfetdError('unavailable', 'another membership change is in progress: try again');
  }
  if (why === 'no voter would be left') {
    return new ConfetdError('failed_precondition', 'etcdserver: the last voting member can not be removed');
  }
  return proposalRefusal(why);
}
