// The one shape of what is wrong, for the hosts' records and answers, for confetctl and for the page.

import * as v from 'valibot';
import { fails, findingOf, type Graded } from '../../grading/index.ts';
import { type Status, Status_State } from '../../proto/generated/render.ts';
import { isHalt, stateName } from '../../proto/index.ts';
import { abridgeReason, type CommonReason, NO_REASON, ReasonSchema } from './reason.ts';

/** The most severe first. What has only a warning is up to date. */
export const PROBLEM_STATES = ['failed', 'blocked', 'paused', 'warning', 'pending'] as const;

/** A problem, a warning or a pending change. See `Problem` in render.proto for the optional fields. */
export interface ReportedProblem {
  /** The path of a file, or the name of a hook; '' for anything else, such as an error in conf.d or a lost source. */
  readonly dest: string;
  readonly state: (typeof PROBLEM_STATES)[number];
  readonly reason: CommonReason;
  /** Only an entry of a daemon's list has these. */
  readonly subject?: string | undefined;
  readonly scope?: string | undefined;
  readonly more?: number | undefined;
  /** Only the answer to a wait has these. */
  readonly previousFile?: string | undefined;
  readonly mayRead?: boolean | undefined;
}

/** Reads what {@link encodeProblem} has written. */
export const ProblemSchema: v.GenericSchema<unknown, ReportedProblem> = v.object({
  dest: v.string(),
  state: v.picklist(PROBLEM_STATES),
  reason: ReasonSchema,
  previousFile: v.optional(v.string()),
  mayRead: v.optional(v.boolean()),
});

/** Abridges a problem for an answer. */
export function encodeProblem({
  dest,
  state,
  reason,
  previousFile,
  mayRead,
}: ReportedProblem): ReportedProblem {
  return {
    dest,
    state,
    reason: abridgeReason(reason),
    ...(previousFile && { previousFile }),
    ...(mayRead && { mayRead }),
  };
}

/** The reason of a file or a hook, from its status or from the response to a wait. */
export function problemOf(
  dest: string,
  status: (Pick<Status, 'state' | 'reason'> & Pick<ReportedProblem, 'previousFile' | 'mayRead'>) | undefined,
): ReportedProblem {
  const { reason = NO_REASON, previousFile, mayRead } = status ?? {};
  const state = stateName(status);
  const isWarning = state === 'up_to_date' || status?.state === Status_State.UNSPECIFIED;
  // Nothing depends on an optional hook.
  const isTolerated = (state === 'failed' || state === 'blocked') && status?.reason?.isOptional;
  return { dest, state: isWarning || isTolerated ? 'warning' : state, reason, previousFile, mayRead };
}

/** An entry of a daemon's list that is about no file or hook, abridged. */
export function daemonProblem(
  entry: Pick<ReportedProblem, 'subject' | 'scope' | 'more'> & { readonly reason?: CommonReason | undefined },
): ReportedProblem {
  const { subject, scope, more } = entry;
  const reason = abridgeReason(entry.reason);
  const state = isHalt(reason) ? 'blocked' : fails({ reason }, 'status') ? 'failed' : 'warning';
  return { dest: '', state, reason, subject, scope, ...(more && { more }) };
}

/** Whether a problem belongs to a followed prefix, which is the reason's `item`. */
export function isStaleList(problem: Graded): boolean {
  return findingOf(problem, 'wait') === 'stale';
}

/** Whether a problem says that a rollout is halted, and not that the halt blocks a file. */
export function isHaltedRollout({ dest, reason }: ReportedProblem): boolean {
  return dest === '' && isHalt(reason);
}

/** Whether a problem belongs to the host that tells of it, rather than to the cluster, a rollout or a list. */
export function isOfHost(problem: ReportedProblem): boolean {
  return problem.scope !== 'cluster' && !isHaltedRollout(problem) && !isStaleList(problem);
}

/** How a problem counts for the state of its host: a warning that fails `status` counts as a failure. */
export function countedState(problem: ReportedProblem): ReportedProblem['state'] {
  return problem.state === 'warning' && fails(problem, 'status') ? 'failed' : problem.state;
}
