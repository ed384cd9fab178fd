// The problems and warnings that `put --wait` and `render wait` print.

import type { GoJson } from '../../../lib/text/index.js';
import { type RenderProblem, Status_State } from '../../../proto/generated/render.js';
import { isWarning, stateName } from '../../../proto/index.js';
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

function describeProblem({ dest, state, reason }: RenderProblem): string {
  // The message of a failure or a pause says what the state is; that of a guard only says what it has found.
  const parts = [dest, state === Status_State.BLOCKED ? 'blocked' : '', reason?.message ?? ''];
  return shortenPathsIn(parts.filter((part) => part !== '').join(': '));
}

export function problemJson(problem: RenderProblem): GoJson {
  return {
    dest: problem.dest === '' ? null : problem.dest,
    state: isWarning(problem) ? null : stateName(problem),
    reason: reasonJson(problem.reason),
  };
}
