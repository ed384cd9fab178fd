/**
 * What counts as success: one rule for `--wait`, `--check`, `apply`, `validate`, one-shots and the web page. These only
 * collect findings, and `isFailure` in findings.ts judges them. verdict.ts reads the findings that a daemon has sent in
 * response to a wait, and proposal.ts derives them from a file with proposed values. unloadable.ts has the
 * one finding that takes the answers of all hosts. Nothing here does I/O.
 */

export {
  type Caveat,
  caveatOf,
  FINDINGS,
  type Finding,
  isFailure,
  type Strictness,
} from './findings.js';
export { findingOfProposal } from './proposal.js';
export { keysMeantForUnloadable } from './unloadable.js';
export { isWarning, sortedBySeverity, verdictOf } from './verdict.js';
