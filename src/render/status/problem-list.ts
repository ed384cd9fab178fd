// The renderer's part of a daemon's list of problems. The list is derived from a status, so the two can't disagree.

import {
  NextStep,
  type Problem,
  type Reason,
  type RenderStatusResponse,
} from '../../proto/generated/render.js';
import { abridgeProblems, type BriefStatus } from '../../proto/index.js';
import { encodeReason } from './encode.js';

/**
 * Lists every reason in a status that has a severity: those of the files, the hooks, the list syncs, conf.d, the source
 * and the daemon. A brief status must have all files with a warning or a problem.
 */
export function listProblems(status: RenderStatusResponse | BriefStatus): Problem[] {
  const files = 'resources' in status ? status.resources : status.notableFiles;
  const subjects = [...files, ...status.hooks.map(({ name, status }) => ({ dest: name, status }))];
  return abridgeProblems([
    ...subjects.flatMap(({ dest, status }) =>
      problemsOf(dest, [status?.reason, ...(status?.warnings ?? [])]),
    ),
    ...status.staleLists.flatMap(({ prefix, reason }) => problemsOf(prefix, [reason])),
    ...problemsOf('', reasonsOfDaemon(status)),
  ]).map(withStep);
}

function problemsOf(subject: string, reasons: readonly (Reason | undefined)[]): Problem[] {
  return reasons.flatMap((reason) => (reason?.severity ? { subject, reason, more: 0 } : []));
}

function reasonsOfDaemon(status: RenderStatusResponse | BriefStatus): readonly Reason[] {
  const { source, sourceState, sourceError, configErrors, warnings } = status;
  const reasons = [
    sourceState === 'lost' && ({ code: 'SourceLost', source, detail: sourceError } as const),
    configErrors.length > 0 && ({ code: 'ConfigInvalid', detail: configErrors.join('\n') } as const),
    warnings.length > 0 && ({ code: 'HostWarning', detail: warnings.join('\n') } as const),
  ];
  return reasons.flatMap((reason) => (reason ? encodeReason(reason, { dest: '', isDaemon: true }) : []));
}

/** A reason without steps has its advice in its message, and in the reference. */
function withStep(problem: Problem): Problem {
  const { reason } = problem;
  if (reason === undefined || reason.steps.length > 0) return problem;
  const step = NextStep.fromPartial({
    text: `See ${reason.code} in docs/reference/states.md`,
    isDetail: true,
  });
  return { ...problem, reason: { ...reason, steps: [step] } };
}
