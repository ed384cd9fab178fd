/**
 * What counts as success: one rule for `--wait`, `--check`, `apply`, `validate`, one-shots and the web page. These only
 * collect findings, and `isFailure` in findings.ts judges them. wait-outcome.ts derives the findings from the response to a
 * wait, and proposal.ts from a file with proposed values. Nothing here does I/O.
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
export {
  failsRevision,
  isWarning,
  outcomeOfChange,
  outcomeOfRevision,
  summarizeWait,
  type WaitOutcome,
} from './wait-outcome.js';
