// The problems and warnings that `put --wait` and `render wait` print.

import type { GoJson } from '../../../lib/text/index.js';
import { Reason_Code, type RenderProblem, Status_State } from '../../../proto/generated/render.js';
import { caveatOf, type Finding, reasonName, stateName } from '../../../proto/index.js';
import type { Invocation } from '../command.js';
import { reasonJson } from './json.js';
import { shortenPathsIn } from './paths.js';

/** Prints problems and then warnings on standard error. */
export async function printProblems(
  { deps }: Invocation,
  problems: readonly RenderProblem[],
  warnings: readonly RenderProblem[],
): Promise<void> {
  for (const problem of problems) await deps.stderr(`${describeProblem(problem)}\n`);
  for (const warning of warnings) await deps.stderr(`warning: ${describeProblem(warning)}\n`);
}

/** Cuts the problem of another file down to its first line, so that it doesn't bury the result of a change. */
export function abridged(notice: RenderProblem): RenderProblem {
  const [first, ...rest] = notice.reason?.message.trimEnd().split('\n') ?? [];
  if (notice.reason === undefined || isWarning(notice) || rest.length === 0) return notice;
  return { ...notice, reason: { ...notice.reason, message: `${first} (see confetctl render status)` } };
}

function describeProblem({ dest, state, reason }: RenderProblem): string {
  // The message of a failure or a pause says what the state is; that of a guard only says what it has found.
  const parts = [dest, state === Status_State.BLOCKED ? 'blocked' : '', reason?.message ?? ''];
  return shortenPathsIn(parts.filter((part) => part !== '').join(': '));
}

/** Whether a notice is the warning of a file, such as `Unverified`, and not the problem of another one. */
export function isWarning({ state }: RenderProblem): boolean {
  return state === Status_State.UNSPECIFIED;
}

export function findingOfProblem({ reason }: RenderProblem): Finding {
  return reason?.code === Reason_Code.KEYS_SKIPPED ? 'skipped' : 'failed';
}

/** Undefined for a notice that says nothing about the change. */
export function findingOfNotice({ reason }: RenderProblem): Finding | undefined {
  return reason && caveatOf(reasonName(reason.code));
}

export function problemJson(problem: RenderProblem): GoJson {
  return {
    dest: problem.dest === '' ? null : problem.dest,
    state: isWarning(problem) ? null : stateName(problem),
    reason: reasonJson(problem.reason),
  };
}
