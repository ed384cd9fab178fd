import type { RenderStatusResponse } from '../../proto/generated/render.ts';
import { type BriefStatus, STATES } from '../../proto/index.ts';
import { buildDetails, type HostDetails, reportedEntries } from './details.ts';
import { countedState, isStaleList } from './problem.ts';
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
export function buildReport(
  status: RenderStatusResponse,
  fileCount = status.resources.length,
  unlistedPending = 0,
): HostReport {
  const { hooks, filesKnown, sourceError, changedRevision } = status;
  const entries = reportedEntries(status);
  const details = buildDetails(entries, unlistedPending);
  const own = entries.filter(({ subject }) => subject === undefined);
  const states = [...own.map(countedState), !filesKnown && 'pending'];
  return {
    summary: {
      state: STATES.find((state) => states.includes(state)) ?? 'up_to_date',
      // The store may have been restored while the renderer couldn't follow it.
      revision: sourceError === '' ? changedRevision : 0,
      files: fileCount,
      hooks: hooks.length,
      problems: Object.values(details.counts).reduce((sum, count) => sum + count),
      // A stale list is no failure of this host. The count tells readers that the details have something to say.
      warnings: own.filter(({ state }) => state === 'warning').length + entries.filter(isStaleList).length,
      ...(fileCount === 0 && status.declared.length > 0 && { awaitsItems: true }),
    },
    details,
    resources: buildResources(status),
  };
}

/** Gives the same report as the whole status, because a report only counts the files that the brief status leaves out. */
export function buildReportFromBrief(status: BriefStatus): HostReport {
  const { notableFiles, fileCount, unlistedPending } = status;
  return buildReport({ ...status, resources: [...notableFiles] }, fileCount, unlistedPending);
}
