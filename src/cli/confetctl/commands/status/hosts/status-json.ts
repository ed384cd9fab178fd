import { HOST_STATES, type HostDetails } from '../../../../../fleet/index.js';
import type { GoJsonObject } from '../../../../../lib/text/index.js';
import { reportedReasonJson } from '../../../hosts/reports.js';
import type { HostStatus } from './overview.js';
import type { StoreSpace } from './store-space.js';

export function hostsJson(hosts: readonly HostStatus[], store: StoreSpace): GoJsonObject {
  return {
    totals: Object.fromEntries(
      HOST_STATES.map((state) => [state, hosts.filter((host) => host.state === state).length]),
    ),
    store: { full: store.isFull, warnings: store.warnings },
    hosts: hosts.map(({ host: { name, summary }, state, details }) => ({
      name,
      state,
      report:
        summary === undefined
          ? null
          : {
              revision: summary.revision,
              version: summary.version,
              digest: summary.digest,
              files: summary.files,
              hooks: summary.hooks,
              problem_count: summary.problems,
              warning_count: summary.warnings,
            },
      details: details === undefined ? null : detailsJson(details),
    })),
  };
}

function detailsJson({ files, hooks, warnings, errors, staleLists, skipped }: HostDetails) {
  return {
    files: files.map(({ dest, name, state, revision, reason }) => ({
      dest,
      name,
      state,
      revision,
      reason: reportedReasonJson(reason),
    })),
    hooks: hooks.map(({ name, state, reason }) => ({ name, state, reason: reportedReasonJson(reason) })),
    warnings: warnings.map(({ dest, reason }) => ({ dest, reason: reportedReasonJson(reason) })),
    errors,
    stale_lists: staleLists?.map(reportedReasonJson),
    skipped,
  };
}
