// Joins all that a client has learned into one list of problems, for `confetctl status` and the page alike.

import type { ClusterViewResponse } from '../../proto/generated/cluster_view.ts';
import type { RenderStatusResponse } from '../../proto/generated/render.ts';
import type { HostDetails } from './details.ts';
import { type HostProblem, listEntries } from './entries.ts';
import { HIDDEN_ERROR, hidesSomething, withoutHidden } from './hidden.ts';
import { daemonProblem, type ReportedProblem } from './problem.ts';
import { NO_REASON } from './reason.ts';
import { buildReport } from './report.ts';
import type { HostWithResources } from './resources.ts';

export interface HostRecords extends HostWithResources {
  /** Undefined if they weren't read. */
  readonly details: HostDetails | undefined;
}

export interface JoinedHost extends HostRecords {
  /** The host's problems, warnings and pending changes, each once. */
  readonly problems: readonly HostProblem[];
  /** Stands for the most severe of the problems that weren't read, or that the report leaves out. */
  readonly omitted: ReportedProblem | undefined;
  /** Set if the endpoint's status has taken the place of the host's report. */
  readonly status?: RenderStatusResponse;
}

export interface ProblemSources {
  readonly reports: readonly HostRecords[];
  /** Set if the store has no majority, so that no host can update its report. */
  readonly areOutdated?: boolean;
  /** The status of the daemon that was asked, and the name of its report. */
  readonly status?: RenderStatusResponse | undefined;
  readonly ownName?: string | undefined;
  /** The lists of the members that were asked. They take the place of the member's entries in the status. */
  readonly members?: readonly Pick<ClusterViewResponse, 'name' | 'problems'>[] | undefined;
}

export interface Joined {
  readonly hosts: readonly JoinedHost[];
  /** The problems of the members, and then those of the hosts that aren't stopped. */
  readonly problems: readonly HostProblem[];
}

/**
 * The endpoint's status is newer than its report, and so takes its place. If it hides files from this user, the report
 * stays, but says no more about them than whether one has failed.
 */
export function joinHosts(sources: ProblemSources): Joined {
  const { areOutdated = false, status, ownName, members } = sources;
  let hosts = sources.reports.map((one) => withProblems(areOutdated ? { ...one, details: undefined } : one));
  const stored = hosts.find(({ host }) => host.name === ownName);
  const isReplaced = stored?.host.presence === 'running' || areOutdated || hosts.length === 0;
  if (status !== undefined && (isReplaced || (stored !== undefined && hidesSomething(status)))) {
    const own = ownHost(status, stored, areOutdated);
    const problems = own.problems.filter(({ scope }) => !scope || members === undefined);
    const joined = { ...own, problems };
    hosts = stored === undefined ? [joined, ...hosts] : hosts.map((one) => (one === stored ? joined : one));
  }
  const ofHosts = hosts.flatMap(({ host, problems }) => (host.presence === 'stopped' ? [] : problems));
  return { hosts, problems: [...problemsOfMembers(members ?? []), ...ofHosts] };
}

/** The entries that members have about themselves and their cluster. */
export function problemsOfMembers(members: NonNullable<ProblemSources['members']>): readonly HostProblem[] {
  return members.flatMap(({ name, problems }) =>
    problems.flatMap((entry) => (entry.scope ? { ...daemonProblem(entry), host: name } : [])),
  );
}

/** All entries of a daemon's status. Unlike its report, this leaves out none. */
export function problemsOfDaemon(status: RenderStatusResponse, host = status.host): readonly HostProblem[] {
  return listEntries(status).map((entry) => ({ ...entry, host }));
}

function ownHost(
  status: RenderStatusResponse,
  stored: JoinedHost | undefined,
  isOutdated: boolean,
): JoinedHost {
  if (stored !== undefined && !isOutdated && hidesSomething(status)) {
    const details = stored.details && withoutHidden(stored.details, status);
    const limited = withProblems({ ...stored, details });
    if (status.hidden + status.hiddenHooks > 0) return limited;
    if (details === undefined || details.list.includes(HIDDEN_ERROR)) return { ...limited, status };
  }
  const records = recordsOfStatus(status, stored);
  return { ...records, problems: problemsOfDaemon(status, records.host.name), omitted: undefined, status };
}

/** Without a list, as from a host of confetd 0.2.0, only the summary says how the host is. */
function withProblems(records: HostRecords): JoinedHost {
  const { host, details } = records;
  const state = (details?.unlisted ?? host.summary)?.state;
  const isOmitted = state === 'failed' || state === 'blocked' || state === 'paused';
  return {
    ...records,
    problems: details?.list.map((entry) => ({ ...entry, host: host.name })) ?? [],
    omitted: isOmitted ? { dest: '', state, reason: NO_REASON } : undefined,
  };
}

/** The records that a daemon would write now. A single member has no `stored` ones. */
function recordsOfStatus(status: RenderStatusResponse, stored: HostRecords | undefined): HostRecords {
  const { summary, details, resources } = buildReport(status);
  const unreported = { version: '', digest: status.configDigest, details: '', resources: '', stopped: false };
  return {
    host: {
      name: status.host,
      ...stored?.host,
      presence: 'running',
      summary: { ...(stored?.host.summary ?? unreported), ...summary },
    },
    // Hosts that have nothing to report share one object.
    details: JSON.stringify(details) === JSON.stringify(stored?.details) ? stored?.details : details,
    resources,
  };
}
