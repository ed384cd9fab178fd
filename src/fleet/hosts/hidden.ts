// Limits a host's report to what that host's status shows to a user.

import { fails } from '../../grading/index.ts';
import type { RenderStatusResponse } from '../../proto/generated/render.ts';
import { buildDetails, type HostDetails, problemsOfDetails } from './details.ts';
import { isHaltedRollout, type ReportedProblem } from './problem.ts';

const HIDDEN_ERROR = 'a file, a hook or conf.d has an error, which this user may not see';

/**
 * Replaces the texts of a host's details with those of `visible`, its status as the daemon has redacted it for a user.
 * The counts stay, and one error stands for all hidden failures, so that the host doesn't seem healthier than it is.
 */
export function withoutHidden(details: HostDetails, visible: RenderStatusResponse): HostDetails {
  const own = buildDetails(visible);
  const shown = new Set([
    ...visible.resources.map(({ dest }) => dest),
    ...visible.hooks.map(({ name }) => name),
    ...allProblems(own).map(subjectOf),
  ]);
  const hidesFailure = allProblems(details).some((one) => fails(one, 'status') && !shown.has(subjectOf(one)));
  const { counts, hookCount, unlistedProblem } = details;
  return {
    ...own,
    // Readers compare this list with the report's counts, to find out whether all other files are up to date.
    files: own.files.filter(({ dest }) => details.files.some((file) => file.dest === dest)),
    errors: hidesFailure ? [...own.errors, HIDDEN_ERROR] : own.errors,
    counts,
    hookCount,
    ...(unlistedProblem && { unlistedProblem }),
  };
}

function allProblems(details: HostDetails): readonly ReportedProblem[] {
  return [...problemsOfDetails('', details), ...(details.problems ?? []).filter(isHaltedRollout)];
}

function subjectOf({ dest, reason }: ReportedProblem): string {
  return dest || reason.code || reason.message;
}
