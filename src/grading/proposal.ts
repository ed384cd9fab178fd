// Apart from `findings.ts`, because a one-shot run doesn't load the generated code.

import { FileCheck_Result, PreviewedFile_Effect } from '../proto/generated/render.ts';
import { FINDINGS, type Finding } from './findings.ts';

/** The fields of a `RenderPreviewResponse` that decide its findings. */
interface CheckResult {
  readonly findings: readonly string[];
  readonly isGraded: boolean;
  readonly errors: readonly string[];
  readonly hidden: number;
  readonly files: readonly {
    readonly effect: PreviewedFile_Effect;
    readonly skipped?: object | undefined;
    readonly check: { readonly result: FileCheck_Result; readonly unavailable: boolean } | undefined;
  }[];
}

/** The findings of a check, which its host has graded. One that this release doesn't know is a failure. */
export function findingsOfCheck({
  findings,
  isGraded,
  files,
  errors,
  hidden,
}: CheckResult): readonly Finding[] {
  if (isGraded) return findings.map((name) => FINDINGS.find((finding) => finding === name) ?? 'failed');
  // A host of the previous release only lists the files.
  const { FAILED, BLOCKED } = PreviewedFile_Effect;
  const hasFailed = ({ effect, skipped, check }: CheckResult['files'][number]): boolean =>
    effect === FAILED ||
    effect === BLOCKED ||
    skipped !== undefined ||
    check?.result === FileCheck_Result.FAILED;
  if (errors.length > 0 || files.some(hasFailed)) return ['failed'];
  return hidden > 0 || files.some(({ check }) => check?.unavailable) ? ['unchecked'] : [];
}
