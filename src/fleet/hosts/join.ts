// Joins all that a client has learned into one list of problems, for `confetctl status` and the page alike.

import type { ClusterViewResponse } from '../../proto/generated/cluster_view.ts';
import type { RenderStatusResponse } from '../../proto/generated/render.ts';
import { isProblem } from '../../proto/index.ts';
import { type HostDetails, type HostProblem, problemsOfDetails } from './details.ts';
import { withoutHidden } from './hidden.ts';
import { daemonProblem, problemOf, type ReportedProblem } from './problem.ts';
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
  const hidesFiles = status !== undefined && status.hidden + status.hiddenHooks > 0;
  const reports = hidesFiles ? limitOwnReport(sources.reports, status, ownName) : sources.reports;
  let hosts = reports.map((records) =>
    withProblems(areOutdated ? { ...records, details: undefined } : records),
  );
  const stored = hosts.find(({ host }) => host.name === ownName);
  const isReplaced = stored?.host.presence === 'running' && !hidesFiles;
  if (status !== undefined && (isReplaced || areOutdated || hosts.length === 0)) {
    const listed = listedProblems(status).filter(({ scope }) => !scope || members === undefined);
    const own = { ...withProblems(recordsOfStatus(status, stored), listed), status };
    hosts = stored === undefined ? [own, ...hosts] : hosts.map((one) => (one === stored ? own : one));
  }
  const ofMembers = (members ?? []).flatMap(({ name, problems }) =>
    problems.flatMap((entry) =>
      entry.scope ? { ...daemonProblem(entry), host: name, isOnlyListed: true } : [],
    ),
  );
  const ofHosts = hosts.flatMap(({ host, problems }) => (host.presence === 'stopped' ? [] : problems));
  return { hosts, problems: [...ofMembers, ...ofHosts] };
}

/** Removes from the report of the host `ownName` what its status hides from this user. */
export function limitOwnReport(
  reports: readonly HostRecords[],
  status: RenderStatusResponse,
  ownName: string | undefined,
): readonly HostRecords[] {
  return reports.map((one) =>
    one.host.name === ownName && one.details ? { ...one, details: withoutHidden(one.details, status) } : one,
  );
}

/** The reasons and warnings of all files and hooks in a status. Unlike a report or a daemon's list, this leaves out none. */
export function problemsOfFiles({ resources, hooks }: RenderStatusResponse): readonly ReportedProblem[] {
  return [...resources, ...hooks.map(({ name, status }) => ({ dest: name, status }))].flatMap(
    ({ dest, status }) => [
      ...(status?.reason ? [problemOf(dest, status)] : []),
      ...(status?.warnings ?? []).map((reason): ReportedProblem => ({ dest, state: 'warning', reason })),
    ],
  );
}

/** The entries of the list in a status. That of a file or a hook gets its path and its state. */
function listedProblems(status: RenderStatusResponse): readonly ReportedProblem[] {
  const ofFiles = new Map(problemsOfFiles(status).map((one) => [keyOf(one), one]));
  return status.problems.map(daemonProblem).map((entry) => {
    const { dest, state } = ofFiles.get(keyOf(entry)) ?? entry;
    return { ...entry, dest, state };
  });
}

/** A report has only a part of its daemon's list. The details add what is no problem, such as a note. */
function withProblems(records: HostRecords, listed = records.details?.problems ?? []): JoinedHost {
  const host = records.host.name;
  const described = problemsOfDetails(host, records.details);
  const keys = new Set(described.map(keyOf));
  const entries = new Map(listed.map((entry) => [keyOf(entry), entry]));
  const problems = [
    ...described.map((one) => ({ ...entries.get(keyOf(one)), ...one })),
    ...listed.flatMap((entry) => (keys.has(keyOf(entry)) ? [] : { ...entry, host, isOnlyListed: true })),
  ];
  const state = records.details ? records.details.unlistedProblem : records.host.summary?.state;
  const omitted = state && isProblem(state) ? { dest: '', state, reason: NO_REASON } : undefined;
  return { ...records, problems, omitted };
}

function keyOf({ dest, subject, reason }: ReportedProblem): string {
  return `${reason.code} ${subject ?? (dest || reason.item)}`;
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
