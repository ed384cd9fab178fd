/**
 * What counts as success, for the gauge, readiness, `status`, waits, checks, drains, one-shots and the web page. These only
 * select the problems that concern their caller, and `fails` grades each by the table in table.ts. Start there.
 *
 * A host sums up its answer to a wait in findings (findings.ts), which verdict.ts reads. proposal.ts reads those of a
 * check, and unloadable.ts has the one that takes the answers of all hosts. problems.ts lists
 * the problems of a status. Nothing here does I/O.
 */

export { carriedGrades, fails, findingOf, gradesOf, gradesOfRow, type Strictness } from './fails.ts';
export { caveatOf, FINDINGS, type Finding } from './findings.ts';
export { abridgeProblems, problemsOfStatus, referenceStep, type Severity } from './problems.ts';
export { findingsOfCheck } from './proposal.ts';
export { type Code, type Graded, QUESTIONS, type Question, TABLE } from './table.ts';
export { keysMeantForUnloadable } from './unloadable.ts';
export { isWarning, sortedBySeverity, verdictOf } from './verdict.ts';
