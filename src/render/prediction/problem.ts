import { type Finding, findingOf, type Graded } from '../../grading/index.ts';
import { describeReason, type Reason, type Warning } from '../model/index.ts';

/** A reason or a warning that a file would have after a change. */
export interface PredictedProblem extends Graded {
  readonly reason: { readonly code: string; readonly isExpected?: boolean | undefined };
  readonly message: string;
  /** The key whose value lacks its type, or would be read as syntax. */
  readonly key?: string;
  /** The message quotes no file and no output of a command. */
  readonly quotesNothing?: boolean;
}

export function problemFor(reason: Reason | Warning, dest: string, isOld = false): PredictedProblem {
  return { reason, message: describeReason(reason, dest), isOld };
}

/** Grades a problem for the wait that would follow the change, or for a check. */
export function gradeOf(problem: PredictedProblem, question: 'change' | 'check'): Finding | undefined {
  const finding = findingOf({ ...problem, isPredicted: true }, question);
  return finding === 'warned' && problem.reason.code === 'EditOverwritten' ? 'edited' : finding;
}
