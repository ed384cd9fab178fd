import type { RenderStatusResponse } from '../../proto/generated/render.ts';
import { type BriefStatus, STATES } from '../../proto/index.ts';
import { buildDetails, type HostDetails, problemsOfDetails, reportedWarnings } from './details.ts';
import { countedState, isOfHost, isTolerated } from './problem.ts';
import { buildResources, type HostResources } from './resources.ts';
import type { HostSummary } from './summary.ts';

/** What a host's three records say about its files and hooks. */
export interface HostReport {
  readonly summary: Pick<
    HostSummary,
    'state' | 'revision' | 'files' | 'hooks' | 'problems' | 'warnings' | 'awaitsItems'
  >;
  readonly details: HostDetails;
  readonly resources: HostResources;
}

/** The state and the revision come from the same status, so that the state is true of the revision. */
export function buildReport(status: RenderStatusResponse, fileCount = status.resources.length): HostReport {
  const { hooks, skippedKeys, filesKnown, sourceError, changedRevision } = status;
  const details = buildDetails(status);
  const states = [
    ...problemsOfDetails('', details).filter(isOfHost).map(countedState),
    !filesKnown && 'pending',
  ];
  // A stale list is no failure of this host. The count tells readers that the details have something to say.
  const warnings =
    status.staleLists.length + details.hooks.filter(isTolerated).length + reportedWarnings(status).length;
  return {
    summary: {
      state: STATES.find((state) => states.includes(state)) ?? 'up_to_date',
      // The store may have been restored while the renderer couldn't follow it.
      revision: sourceError === '' ? changedRevision : 0,
      files: fileCount,
      hooks: hooks.length,
      problems: Object.values(details.counts).reduce((sum, count) => sum + count),
      // A `for_each` that skips keys has no file to warn about.
      warnings: warnings === 0 && skippedKeys.length > 0 ? 1 : warnings,
      ...(fileCount === 0 && status.declared.length > 0 && { awaitsItems: true }),
    },
    details,
    resources: buildResources(status),
  };
}

/** Gives the same report as the whole status, because a report only counts the files that the brief status leaves out. */
export function buildReportFromBrief(status: BriefStatus): HostReport {
  const { notableFiles, unlistedPending = 0, fileCount } = status;
  const { summary, details, resources } = buildReport({ ...status, resources: [...notableFiles] }, fileCount);
  return {
    summary: { ...summary, problems: summary.problems + unlistedPending },
    details: { ...details, counts: { ...details.counts, pending: details.counts.pending + unlistedPending } },
    resources,
  };
}
