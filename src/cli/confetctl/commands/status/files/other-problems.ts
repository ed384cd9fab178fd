// The entries of a daemon's list of problems that have no other place in the output.

import { isStaleList } from '../../../../../fleet/index.ts';
import type { Problem, RenderStatusResponse } from '../../../../../proto/generated/render.ts';
import { isHalt, mainSteps } from '../../../../../proto/index.ts';
import { wrap } from '../../../../output/layout.ts';
import { type ConnectionContext, stepLines } from '../../../invocation/suggestions.ts';

/** The status has fields of its own for these, and for the stale lists. */
const SHOWN_CODES = ['SourceLost', 'ConfigInvalid', 'HostWarning'];

/**
 * Returns the entries that no other part of the output shows. Those of a member, which have a scope, are among the
 * cluster's problems. The halts of `blockingRollouts` are explained with the files of other hosts.
 */
export function otherProblems(
  { problems, resources, hooks }: RenderStatusResponse,
  blockingRollouts: readonly string[] = [],
): readonly Problem[] {
  const rows = new Set([...resources.map(({ dest }) => dest), ...hooks.map(({ name }) => name)]);
  const halted = new Set([
    ...blockingRollouts,
    ...resources.flatMap(({ status }) =>
      status?.reason && isHalt(status.reason) ? status.reason.rollout : [],
    ),
  ]);
  return problems.filter(
    ({ subject, scope, reason }) =>
      reason !== undefined &&
      !scope &&
      !rows.has(subject) &&
      !SHOWN_CODES.includes(reason.code) &&
      !isStaleList({ reason }) &&
      !(isHalt(reason) && halted.has(subject)),
  );
}

export function problemLine({ subject, reason }: Problem): string {
  return [reason?.isError ? 'error' : 'warning', subject, reason?.message].filter(Boolean).join(': ');
}

export function problemLines(problems: readonly Problem[], connection: ConnectionContext): string[] {
  return problems.flatMap((problem) => [
    ...wrap(problemLine(problem), ''),
    ...stepLines(mainSteps(problem.reason?.steps ?? []), connection),
  ]);
}
