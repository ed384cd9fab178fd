// Apart from `findings.ts`, because a one-shot run doesn't load the generated code.

import { type FileCheck, FileCheck_Result, PreviewedFile_Effect } from '../proto/generated/render.ts';
import type { Finding } from './findings.ts';

/** The fields of a `PreviewedFile` that decide its findings. */
export interface ProposedFileResult {
  readonly effect: PreviewedFile_Effect;
  readonly skipped: object | undefined;
  readonly overwritesEdit?: boolean;
  readonly warnings?: readonly string[];
  readonly check: Pick<FileCheck, 'result' | 'detail' | 'unavailable'> | undefined;
}

/** The fields of a `RenderPreviewResponse` that decide its findings. */
interface CheckResult {
  readonly files: readonly ProposedFileResult[];
  readonly errors: readonly string[];
  readonly hidden: number;
}

/** The findings of a check. A file that the user may not see is unchecked. */
export function findingsOfCheck({ files, errors, hidden }: CheckResult): Finding[] {
  const findings: (Finding | undefined)[] = [
    ...files.map(findingOfProposal),
    errors.length > 0 ? 'failed' : undefined,
    hidden > 0 ? 'unchecked' : undefined,
  ];
  return findings.filter((finding) => finding !== undefined);
}

/** The most severe finding about a file with proposed values; undefined if there is none. */
export function findingOfProposal({
  effect,
  skipped,
  overwritesEdit,
  warnings = [],
  check,
}: ProposedFileResult): Finding | undefined {
  const { FAILED, BLOCKED } = PreviewedFile_Effect;
  if (effect === FAILED || effect === BLOCKED || check?.result === FileCheck_Result.FAILED) return 'failed';
  if (skipped !== undefined) return 'skipped';
  if (check?.unavailable === true) return 'unchecked';
  if (overwritesEdit === true) return 'edited';
  if (warnings.length > 0) return 'warned';
  return check?.result === FileCheck_Result.PASSED && check.detail !== '' ? 'warned' : undefined;
}
