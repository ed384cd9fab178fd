// Apart from `findings.ts`, because a one-shot run doesn't load the generated code.

import {
  FileCheck_Result,
  type PreviewedFile,
  PreviewedFile_Effect,
  type RenderPreviewResponse,
} from '../proto/generated/render.ts';
import { FINDINGS, type Finding } from './findings.ts';

/** The findings of a check, which its host has graded. One that this release doesn't know is a failure. */
export function findingsOfCheck(response: RenderPreviewResponse): readonly Finding[] {
  const { findings, isGraded, files, errors, hidden } = response;
  if (isGraded) return findings.map((name) => FINDINGS.find((finding) => finding === name) ?? 'failed');
  // A host of the previous release only lists the files.
  const { FAILED, BLOCKED } = PreviewedFile_Effect;
  const hasFailed = ({ effect, skipped, check }: PreviewedFile): boolean =>
    effect === FAILED ||
    effect === BLOCKED ||
    skipped !== undefined ||
    check?.result === FileCheck_Result.FAILED;
  if (errors.length > 0 || files.some(hasFailed)) return ['failed'];
  return hidden > 0 || files.some(({ check }) => check?.unavailable) ? ['unchecked'] : [];
}
