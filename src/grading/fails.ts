// The only grader of problems.

import { caveatOf, FAILURES, type Finding } from './findings.ts';
import type { Severity } from './problems.ts';
import {
  type Cell,
  type Code,
  EXCEPTIONS,
  type Graded,
  type GradedReason,
  type Grades,
  type Question,
  type Row,
  TABLE,
} from './table.ts';

/** The failures of files that are up to date all the same. A drain goes on in spite of them. */
const NAMED_FAILURES: ReadonlyMap<string, Finding> = new Map([
  ['KeysSkipped', 'skipped'],
  ['LastServerRemoved', 'emptied'],
]);

/** Which of the flags `--check` and `--strict` the user has given. */
export interface Strictness {
  readonly check?: boolean;
  readonly strict?: boolean;
}

/**
 * Whether a problem that concerns the caller fails its question. A finding counts alike for all questions. `--check`
 * insists only on the checks. Something without a reason, such as the status of a file that is up to date, fails nothing.
 */
export function fails(
  problem: Graded | Finding,
  question: Question,
  { check = false, strict = false }: Strictness = {},
): boolean {
  const finding = typeof problem === 'string' ? problem : findingOf(problem, question);
  if (finding === undefined) return false;
  return FAILURES.includes(finding) || strict || (check && finding === 'unchecked');
}

/** The name under which an answer reports a problem; undefined if that doesn't count for the question. */
export function findingOf(problem: Graded, question: Question): Finding | undefined {
  const { reason } = problem;
  if (reason === undefined) return undefined;
  const grades = gradesOf({ ...problem, reason });
  if (grades[question] === 'fails') return NAMED_FAILURES.get(reason.code) ?? 'failed';
  return grades[question] === 'strict' ? (caveatOf(reason) ?? grades.finding) : undefined;
}

/** The cells of a problem: those of its row, with the exceptions. */
export function gradesOf(problem: Graded & { readonly reason: GradedReason }): Grades {
  const { reason } = problem;
  if (!isCode(reason.code)) return gradesOfRow(rowOfUnknown(reason, problem.state));
  const { code } = reason;
  const exceptions = EXCEPTIONS.filter(
    ({ codes, when }) => (codes?.includes(code) ?? true) && when(reason, problem),
  );
  return Object.assign(gradesOfRow(TABLE[code]), ...exceptions.map(({ cells }) => cells));
}

export function gradesOfRow(row: Row): Grades {
  const [gauge, status, ready, wait, change, check, drain, once, finding = 'warning'] = row;
  return { gauge, status, ready, wait, change, check, drain, once, finding };
}

/**
 * The fields with which a reason leaves its daemon, for people, for alerts, and for a reader that has no row for its code.
 * The severity is settled here, because not all fields that it depends on are sent.
 */
export function carriedGrades(reason: GradedReason): {
  readonly severity: Severity | '';
  readonly isError: boolean;
  readonly caveat: string;
} {
  const { gauge, status, finding } = gradesOf({ reason });
  const caveat = caveatOf({ caveat: finding }) ?? '';
  return { severity: gauge === 'no' ? '' : gauge, isError: status === 'fails', caveat };
}

function isCode(code: string): code is Code {
  return Object.hasOwn(TABLE, code);
}

/** A newer host has the code, or the user may not see it. Unless its record says that it is less, it is a failure. */
function rowOfUnknown({ severity, isError, caveat, isExpected }: GradedReason, state: Graded['state']): Row {
  const isWarning = Boolean(state === 'warning' || state === 0 || caveat || isExpected);
  const isHarmless = isWarning || Boolean(severity) || state === 'pending' || state === 'paused';
  const isSevere = state === 'failed' || state === 'blocked' || severity === 'critical';
  const status: Cell = isSevere || (isError ?? !isHarmless) ? 'fails' : 'no';
  const other: Cell = isWarning ? 'strict' : 'fails';
  const gauge = severity === 'critical' ? severity : severity || status === 'fails' ? 'warning' : 'no';
  return [gauge, status, isWarning ? 'no' : 'fails', other, other, other, other, other];
}
