import {
  FileText,
  FileText_Omission,
  type PreviewedFile,
  Reason,
  Reason_Code,
  type RenderProblem,
  type RenderWhyResponse,
  type Status,
} from '../../proto/generated/render.js';

// A reason may quote keys, files and the output of commands in any of its fields. So for a caller who may not see those,
// it is replaced as a whole, and a field that is added later is hidden too.

/** These have no fields, and their messages are fixed. */
const PUBLIC_CODES: ReadonlySet<Reason_Code> = new Set([
  Reason_Code.APPLYING,
  Reason_Code.DEBOUNCING,
  Reason_Code.RATE_LIMITED,
]);

/** What health checks and metrics, which need no user, may know of a file or a hook: its state and the codes. */
export function redactStatus(status: Status, message: string): Status {
  const redact = (reason: Reason): Reason =>
    PUBLIC_CODES.has(reason.code) ? reason : Reason.fromPartial({ code: reason.code, message });
  return { ...status, reason: status.reason && redact(status.reason), warnings: status.warnings.map(redact) };
}

/** The writer of a key learns which files failed to update, but not why. */
export function redactProblem(problem: RenderProblem): RenderProblem {
  return {
    ...problem,
    reason: Reason.fromPartial({
      message: `${problem.dest === '' ? 'conf.d or a template has' : 'there is'} an error, which this user may not see`,
    }),
  };
}

/** What an unknown caller learns of a proposed file that may contain variables or files of this host: only the outcome. */
export function redactFile(file: PreviewedFile): PreviewedFile {
  const message =
    'the file may contain secrets of its host, so only root on that host, or a user, sees the reason';
  return {
    ...file,
    diff: '',
    problem: file.problem && Reason.fromPartial({ message }),
    check: file.check && { ...file.check, detail: file.check.detail && message },
  };
}

/** An unknown caller sees neither the diff nor the text of a file that may contain variables or files of this host. */
export function redactExplanation(
  explanation: RenderWhyResponse,
  { withholdsTexts }: { readonly withholdsTexts: boolean },
): RenderWhyResponse {
  const { status, diff, diffIsPrivate, content } = explanation;
  return {
    ...explanation,
    diff: diffIsPrivate ? '' : diff,
    content:
      withholdsTexts || content?.isPrivate
        ? FileText.fromPartial({ path: status?.dest ?? '', omitted: FileText_Omission.PRIVATE })
        : content,
  };
}
