// What the lists of problems of a renderer and of a member have in common. See `Problem` in render.proto.

import { groupsOf } from '../lib/index.ts';
import { NextStep, Problem, type Reason, type RenderStatusResponse } from '../proto/generated/render.ts';
import type { BriefStatus } from '../proto/index.ts';

/** Alerts have the same names in their label `severity`. */
export type Severity = 'critical' | 'warning';

/** Bounds the entries, and so the series of the metric, of each code and severity. */
const MAX_SUBJECTS = 20;

/**
 * Lists every reason of the files, hooks, list syncs and rollouts in a status that has a severity, and those `ofDaemon`, which have no
 * subject. A brief status must have all files with a warning or a problem.
 */
export function problemsOfStatus(
  status: RenderStatusResponse | BriefStatus,
  ofDaemon: readonly Reason[],
): Problem[] {
  const files = 'resources' in status ? status.resources : status.notableFiles;
  const subjects = [...files, ...status.hooks.map(({ name, status }) => ({ dest: name, status }))];
  return abridgeProblems([
    ...subjects.flatMap(({ dest, status }) =>
      problemsOf(dest, [status?.reason, ...(status?.warnings ?? [])]),
    ),
    ...status.staleLists.flatMap(({ prefix, reason }) => problemsOf(prefix, [reason])),
    ...status.halts.flatMap((reason) => problemsOf(reason.rollout, [reason])),
    ...problemsOf('', ofDaemon),
  ]).map(withStep);
}

function problemsOf(subject: string, reasons: readonly (Reason | undefined)[]): Problem[] {
  return reasons.flatMap((reason) => (reason?.severity ? Problem.fromPartial({ subject, reason }) : []));
}

/** A reason without steps has its advice in its message, and in the reference. */
export function referenceStep({ code }: Pick<Reason, 'code'>): Pick<NextStep, 'text' | 'isDetail'> {
  return { text: `See ${code} in docs/reference/states.md`, isDetail: true };
}

function withStep(problem: Problem): Problem {
  const { reason } = problem;
  if (reason === undefined || reason.steps.length > 0) return problem;
  return { ...problem, reason: { ...reason, steps: [NextStep.fromPartial(referenceStep(reason))] } };
}

/**
 * Sorts a list, critical entries first and then errors, and bounds it without dropping a reason: the last entry that stays
 * of a code counts the others in `more`. The first subjects by name stay, so that the series of a metric don't come and
 * go. A subject has each code once. Lists that are abridged already may be joined and abridged again.
 */
export function abridgeProblems(problems: readonly Problem[]): Problem[] {
  const sorted = problems.toSorted((a, b) => rank(a) - rank(b) || compare(a.subject, b.subject));
  return groupsOf(sorted, ({ reason }) => `${reason?.severity} ${reason?.code}`).flatMap((group) => {
    const distinct = groupsOf(group, ({ subject }) => subject).map(([first]) => first);
    const kept = distinct.slice(0, MAX_SUBJECTS);
    const more = distinct.reduce((sum, { more }) => sum + more, distinct.length - kept.length);
    return kept.map((problem, index) => ({ ...problem, more: index === kept.length - 1 ? more : 0 }));
  });
}

function rank({ reason }: Problem): number {
  return (reason?.severity === 'critical' ? 0 : 2) + (reason?.isError ? 0 : 1);
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}
