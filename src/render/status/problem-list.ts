// The renderer's part of a daemon's list of problems. The list is derived from a status, so the two can't disagree.

import { problemsOfStatus } from '../../grading/index.ts';
import type { Problem, RenderStatusResponse } from '../../proto/generated/render.ts';
import type { BriefStatus } from '../../proto/index.ts';
import { encodeReason } from './encode.ts';

/** Lists the problems of the files, the hooks, the list syncs, the rollouts, conf.d, the source and the daemon's setup. */
export function listProblems(status: RenderStatusResponse | BriefStatus): Problem[] {
  const { source, sourceState, sourceError, configErrors, warnings } = status;
  const ofDaemon = [
    sourceState === 'lost' && ({ code: 'SourceLost', source, detail: sourceError } as const),
    configErrors.length > 0 && ({ code: 'ConfigInvalid', detail: configErrors.join('\n') } as const),
    warnings.length > 0 && ({ code: 'HostWarning', detail: warnings.join('\n') } as const),
  ]
    .flatMap((reason) => (reason ? encodeReason(reason, { dest: '', isDaemon: true }) : []))
    // The table's summary of this reason is about a file.
    .map((reason) =>
      reason.code === 'ConfigInvalid' ? { ...reason, summary: 'the configuration has an error' } : reason,
    );
  return problemsOfStatus(status, ofDaemon);
}
