// Joins a daemon's list of problems with what its report says about its files and hooks.

import {
  type HostDetails,
  isStaleList,
  type Occurrence,
  occurrencesOf,
  type ReportedProblem,
  reportedProblem,
} from '../../fleet/index.js';
import type { RenderStatusResponse } from '../../proto/generated/render.js';
import { stateName } from '../../proto/index.js';

export interface ShownOccurrence extends Occurrence {
  /** Set for an entry of a daemon's list. See `Problem` in render.proto. */
  readonly subject?: string;
  readonly more?: number | undefined;
  /** Set if the entry is about the whole cluster, or about a rollout. */
  readonly isOfCluster?: boolean;
}

type ListingStatus = Pick<RenderStatusResponse, 'problems'> &
  Partial<Pick<RenderStatusResponse, 'resources' | 'hooks'>>;

/** The entries of the list in a daemon's status. */
export function listedOccurrences(
  host: string,
  { problems, resources = [], hooks = [] }: ListingStatus,
): readonly ShownOccurrence[] {
  const statuses = new Map([
    ...resources.map(({ dest, status }) => [dest, status] as const),
    ...hooks.map(({ name, status }) => [name, status] as const),
  ]);
  return problems.map((entry) => {
    const problem = reportedProblem(entry);
    if (entry.scope === 'cluster') return { ...ofDaemon(host, problem), isOfCluster: true };
    const status = statuses.get(problem.subject);
    if (status === undefined) return ofDaemon(host, problem);
    const state = status.reason?.code === problem.reason.code ? stateName(status) : 'up_to_date';
    return { ...problem, host, dest: problem.subject, state: state === 'up_to_date' ? 'warning' : state };
  });
}

/** An entry that is about no file or hook. */
function ofDaemon(host: string, problem: ReportedProblem): ShownOccurrence {
  if (problem.reason.rollout) return { ...problem, host, dest: '', state: 'blocked', isOfCluster: true };
  return { ...problem, host, dest: '', state: problem.reason.isError ? 'failed' : 'warning' };
}

/**
 * All that is known of a host, each entry once. The details add to the list which change caused a problem, and what is
 * no problem, such as a note. `listed` is the whole list, which only the serving host has.
 */
export function hostOccurrences(
  host: string,
  details: HostDetails | undefined,
  listed: readonly ShownOccurrence[] = (details?.problems ?? []).map((problem) => ofDaemon(host, problem)),
): readonly ShownOccurrence[] {
  const keyOf = ({ dest, subject, reason }: ShownOccurrence) =>
    `${reason.code} ${subject ?? (dest || reason.item)}`;
  // The list has the errors of conf.d and of the backend too, and with their steps.
  const listsErrors = listed.some((one) => isOfHost(one) && one.subject === '' && one.state === 'failed');
  const described = occurrencesOf(host, details && listsErrors ? { ...details, errors: [] } : details);
  const describedByKey = new Map(described.map((one) => [keyOf(one), one]));
  const keys = new Set(listed.map(keyOf));
  return [
    ...listed.map((entry) => ({ ...describedByKey.get(keyOf(entry)), ...entry })),
    ...described.filter((one) => !keys.has(keyOf(one))),
  ];
}

/** Whether a problem belongs to the host that tells of it, rather than to the cluster or to a list. */
export function isOfHost({ isOfCluster, reason }: ShownOccurrence): boolean {
  return !isOfCluster && !isStaleList(reason);
}

export function isCritical({ reason }: Occurrence): boolean {
  return reason.severity === 'critical';
}
