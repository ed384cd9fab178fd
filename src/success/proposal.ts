// Apart from `findings.ts`, because a one-shot run doesn't load the generated code.

import { type FileCheck, FileCheck_Result, PreviewedFile_Effect } from '../proto/generated/render.js';
import type { Finding } from './findings.js';

/** The fields of a `PreviewedFile` that decide its findings. */
export interface ProposedFileResult {
  readonly effect: PreviewedFile_Effect;
  readonly skipped: object | undefined;
  readonly overwritesEdit?: boolean;
  readonly warnings?: readonly string[];
  readonly note?: string | undefined;
  readonly check: Pick<FileCheck, 'result' | 'detail' | 'unavailable'> | undefined;
}

/** The most severe finding about a file with proposed values; undefined if there is none. */
export function findingOfProposal({
  effect,
  skipped,
  overwritesEdit,
  warnings = [],
  note,
  check,
}: ProposedFileResult): Finding | undefined {
  const { FAILED, BLOCKED } = PreviewedFile_Effect;
  if (effect === FAILED || effect === BLOCKED || check?.result === FileCheck_Result.FAILED) return 'failed';
  if (skipped !== undefined) return 'skipped';
  if (check?.unavailable === true) return 'unchecked';
  if (overwritesEdit === true) return 'edited';
  if (warnings.length > 0 || note !== undefined) return 'warned';
  return check?.result === FileCheck_Result.PASSED && check.detail !== '' ? 'warned' : undefined;
}
