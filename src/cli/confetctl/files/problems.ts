// The problems and warnings that `put --wait` and `wait` print.

import { type Cause, groupByCause, type Occurrence } from '../../../fleet/index.js';
import { type GoJson, truncatedList } from '../../../lib/text/index.js';
import { type RenderProblem, type Status, Status_State } from '../../../proto/generated/render.js';
import { stateName, warningLabel } from '../../../proto/index.js';
import { isWarning } from '../../../success/index.js';
import type { Invocation } from '../command.js';
import { stepLines, storeConnection } from '../suggestions.js';
import { reasonJson } from './json.js';
import { shortenPathsIn } from './paths.js';

const MAX_NAMED_FILES = 10;

/** Prints problems and then warnings on standard error. Files with the same problem share its next steps. */
export async function printProblems(
  invocation: Invocation,
  problems: readonly RenderProblem[],
  warnings: readonly RenderProblem[],
  connection = storeConnection(invocation),
): Promise<void> {
  const occurrences = problems.map((problem) => ({ ...occurrenceOf(problem.dest, problem), problem }));
  const linesOf = ({ occurrences }: Cause<Occurrence & { problem: RenderProblem }>): string[] => {
    const dests = occurrences.map(({ dest }) => dest).filter((dest) => dest !== '');
    return [describeProblem({ ...occurrences[0].problem, dest: truncatedList(dests, MAX_NAMED_FILES) })];
  };
  const lines = [
    ...groupByCause(occurrences).flatMap((cause) => [
      ...linesOf(cause),
      ...stepLines(cause.steps, connection),
      ...cause.consequences.flatMap(linesOf),
    ]),
    ...warnings.flatMap((warning) => [
      `${warningLabel(warning.reason)}: ${describeProblem(warning)}`,
      // The problems of files that the change doesn't concern are only mentioned.
      ...stepLines(isWarning(warning) ? (warning.reason?.steps ?? []) : [], connection),
    ]),
  ];
  for (const line of lines) await invocation.deps.stderr(`${line}\n`);
}

/** The reason of a file or a hook, from a daemon that was asked directly. */
export function occurrenceOf(dest: string, status: Pick<Status, 'state' | 'reason'> | undefined): Occurrence {
  const state = stateName(status);
  const isOnlyWarning = state === 'up_to_date' || status?.state === Status_State.UNSPECIFIED;
  return {
    host: '',
    dest,
    state: isOnlyWarning ? 'warning' : state,
    reason: status?.reason ?? { code: '', message: '' },
  };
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
