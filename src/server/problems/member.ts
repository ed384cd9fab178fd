// Derives a member's present problems from a look at it. Nothing here needs a majority.

import { abridgeProblems } from '../../grading/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import { AlarmRequest, AlarmType, type Member } from '../../proto/generated/etcd_rpc.ts';
import type { Problem } from '../../proto/generated/render.ts';
import { type ClusterView, describeDown, describeLostMajority, downMembers } from '../../proto/index.ts';
import type { MemberService } from '../../store/index.ts';
import type { OwnProblems } from './list.ts';
import { problemOf } from './reasons.ts';

const NEARLY_FULL = 0.8;
/** An election is no problem until it has lasted for this many election timeouts, and for `MIN_ELECTION_MS`. */
const ELECTION_TIMEOUTS = 5;
const MIN_ELECTION_MS = 5_000;

export interface MemberProblemsDeps {
  readonly member: MemberService;
  readonly clock: Clock;
  readonly electionTimeoutMs: number;
  /** Undefined without --snapshot-dir. */
  readonly backups: { readonly failure: string; readonly isOverdue: boolean } | undefined;
  readonly certificates: OwnProblems;
}

/** Returns the function that takes the look. */
export function watchMemberProblems(deps: MemberProblemsDeps): OwnProblems {
  const { member, clock, electionTimeoutMs, backups, certificates } = deps;
  const electionMs = Math.max(MIN_ELECTION_MS, ELECTION_TIMEOUTS * electionTimeoutMs);
  let leaderlessSinceMs: number | undefined;
  const noteLeader = (): void => {
    leaderlessSinceMs = member.leader === 0n ? (leaderlessSinceMs ?? clock.monotonicMs()) : undefined;
  };
  noteLeader();
  member.onHealthChange(noteLeader);
  return async () => {
    const ofCertificates = await certificates();
    const { members } = await member.memberList({ linearizable: false });
    const lacksLeader = clock.monotonicMs() - (leaderlessSinceMs ?? Number.POSITIVE_INFINITY) >= electionMs;
    const problems = [
      ...clusterProblems(member, members, lacksLeader),
      ...(await spaceAndAlarms(member)),
      ...diskProblems(member),
      ...backupProblems(backups),
      ...ofCertificates,
    ];
    return abridgeProblems(problems.map((problem) => ({ ...problem, scope: problem.scope ?? 'member' })));
  };
}

/** Says which of the `members` this one reaches. */
export function viewCluster(member: MemberService, members: readonly Member[]): ClusterView {
  return {
    name: member.identity.name,
    members: members.map(({ ID, name, isLearner }) => ({
      // The first peer to connect with the ID of a member that hasn't started becomes that member, so the ID is hidden.
      ID: name === '' ? 0n : ID,
      name,
      isLearner,
      isConnected: ID === member.identity.memberId || member.isConnectedTo(ID),
    })),
  };
}

function clusterProblems(member: MemberService, members: readonly Member[], lacksLeader: boolean): Problem[] {
  const view = viewCluster(member, members);
  const { name } = view;
  const lostMajority = describeLostMajority(view);
  // The message names the missing members, and none of them can be removed or replaced now.
  if (lostMajority !== undefined) return [problemOf('NoLeader', { name, lostMajority })];
  const problems = downMembers(view).map((down) =>
    problemOf('MemberDown', { detail: describeDown(view, [down.name]) }, down.name),
  );
  if (lacksLeader) problems.push(problemOf('NoLeader', { name, lostMajority }));
  const unstarted = members.filter((one) => one.name === '');
  if (unstarted.length > 0) {
    // The URLs aren't the subject, which the metrics show to anybody: a founding member's ID follows from them.
    const urls = unstarted.flatMap(({ peerURLs }) => peerURLs);
    problems.push(
      problemOf('MemberNotStarted', { urls, areLearners: unstarted.every((one) => one.isLearner) }),
    );
  }
  const { claimedBy } = member;
  if (claimedBy !== undefined) problems.push(problemOf('SecondCluster', { name, claimedBy }));
  return problems;
}

async function spaceAndAlarms(member: MemberService): Promise<Problem[]> {
  const { alarms } = await member.alarm(AlarmRequest.fromPartial({}));
  const isRaised = (type: AlarmType): boolean => alarms.some(({ alarm }) => alarm === type);
  const { dbSizeInUse: usedBytes, dbSizeQuota: quotaBytes } = member.status();
  const problems = isRaised(AlarmType.Corrupt) ? [problemOf('StoreCorrupt', {})] : [];
  if (isRaised(AlarmType.Nospace)) problems.push(problemOf('StoreFull', {}));
  else if (usedBytes > NEARLY_FULL * quotaBytes)
    problems.push(problemOf('StoreNearlyFull', { usedBytes, quotaBytes }));
  return problems;
}

/** A member with a full disk uses its reserve, and then applies changes in memory for a while, before it stalls. */
function diskProblems({ stallCause, fullDisk }: MemberService): Problem[] {
  if (stallCause !== undefined) return [problemOf('MemberStalled', { detail: stallCause })];
  return fullDisk === undefined ? [] : [problemOf('MemberDiskFull', { detail: fullDisk })];
}

function backupProblems(backups: MemberProblemsDeps['backups']): Problem[] {
  if (backups?.failure) return [problemOf('BackupFailed', { detail: backups.failure })];
  return backups?.isOverdue ? [problemOf('BackupOverdue', {})] : [];
}
