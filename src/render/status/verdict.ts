// Judges a wait on this host. Whoever passes the response on may hide or shorten its messages, but not change its verdict.

import { isAbsolute } from 'node:path';
import {
  RenderProblem,
  type RenderStatusResponse,
  type RenderWaitResponse,
  type ResourceStatus,
  Status_State,
} from '../../proto/generated/render.js';
import { isProblem, stateName } from '../../proto/index.js';
import { caveatOf, type Finding, isWarning, sortedBySeverity } from '../../success/index.js';
import type { WaitOptions } from './waits.js';

export interface RevisionOptions extends Pick<WaitOptions, 'skipsHooks' | 'acceptsOldFiles'> {
  /** See `RenderWaitRequest.lists_since`. */
  readonly listsSince?: number | undefined;
}

/** Judges a wait for one change. Problems that don't fail it become warnings of one line. */
export function judgeChange(waited: RenderWaitResponse): RenderWaitResponse {
  const { problems, notices } = waited;
  return withVerdict({ ...waited, notices: notices.map(abridged) }, [
    ...problems.map(({ reason }) => (reason?.code === 'KeysSkipped' ? 'skipped' : 'failed')),
    ...notices.flatMap((notice) => caveatOfNotice(notice) ?? []),
  ]);
}

/** Judges a wait for all files and hooks. `status` must have been read after the wait. */
export function judgeRevision(
  revision: number,
  waited: RenderWaitResponse,
  status: RenderStatusResponse,
  { skipsHooks, acceptsOldFiles, listsSince }: RevisionOptions = {},
): RenderWaitResponse {
  // The hooks and files that the options exempt aren't judged by their status, and their problems are only mentioned.
  const failed = new Set(waited.problems.map(({ dest }) => dest));
  const exempt = new Set([
    ...(skipsHooks ? status.hooks.map(({ name }) => name) : []),
    ...(acceptsOldFiles ? status.resources.flatMap(({ dest }) => (failed.has(dest) ? [] : dest)) : []),
  ]);
  const mentioned = waited.notices.filter((notice) => !isWarning(notice) && exempt.has(notice.dest));
  const judged = {
    ...status,
    hooks: status.hooks.filter(({ name }) => !exempt.has(name)),
    resources: status.resources.filter(({ dest }) => !exempt.has(dest)),
  };
  const hookProblems = skipsHooks ? [] : [...waited.problems, ...waited.notices].filter(isProblemOfHook);
  const problems = problemsOfRevision(revision, waited, judged, hookProblems);
  const isReported = ({ dest, reason }: RenderProblem): boolean =>
    isUnanswered(reason) && problems.some((problem) => problem.dest === dest);
  const warnings = waited.notices.filter((notice) => isWarning(notice) && !isReported(notice));
  const stale = status.staleLists.map(({ reason }) => ({
    dest: '',
    state: Status_State.UNSPECIFIED,
    reason,
  }));
  const files = [...waited.files, ...(listsSince ? otherFilesWritten(listsSince, waited, status) : [])];
  return withVerdict(
    { ...waited, files, hooks: [], problems, notices: [...stale, ...warnings, ...mentioned] },
    [
      ...problems.map(() => 'failed' as const),
      ...stale.map(() => 'stale' as const),
      ...warnings.map((warning) => caveatOfNotice(warning) ?? 'warning'),
    ],
  );
}

function withVerdict(response: RenderWaitResponse, findings: readonly Finding[]): RenderWaitResponse {
  const problems = sortedBySeverity(response.problems);
  const activation = ['reloaded', 'updated'].find((method) =>
    response.files.some((file) => file.activation === method),
  );
  const state = response.timedOut ? Status_State.PENDING : stateOfHost(problems[0]);
  return { ...response, problems, verdict: { state, findings: [...new Set(findings)], activation } };
}

function stateOfHost(worst: RenderProblem | undefined): Status_State {
  if (worst === undefined || isWarning(worst)) return Status_State.UP_TO_DATE;
  // A wait gives up on a pending hook if a host that the hook waits for is stuck.
  return worst.state === Status_State.PENDING ? Status_State.BLOCKED : worst.state;
}

function problemsOfRevision(
  revision: number,
  waited: RenderWaitResponse,
  { resources, hooks, configErrors }: RenderStatusResponse,
  hookProblems: readonly RenderProblem[],
): RenderProblem[] {
  const awaited = new Map(waited.problems.map((problem) => [problem.dest, problem]));
  // While a later change is pending, the status doesn't show that the file has never got this revision.
  const failed = resources.filter(
    (file) =>
      lacksRevision(file, revision) || (awaited.has(file.dest) && stateName(file.status) !== 'up_to_date'),
  );
  const previousFiles = new Map(
    [...waited.notices, ...waited.problems]
      .filter((one) => !isWarning(one))
      .map((one) => [one.dest, one.previousFile]),
  );
  return [
    ...failed.map(
      ({ dest, status }) =>
        (stateName(status) === 'pending' ? awaited.get(dest) : undefined) ?? {
          dest,
          state: status?.state ?? Status_State.FAILED,
          reason: status?.reason,
          previousFile: previousFiles.get(dest),
        },
    ),
    // Without an answer from DNS, a file isn't known to be current.
    ...resources.flatMap(({ dest, status }) => {
      const reason = isProblem(stateName(status)) ? undefined : status?.warnings.find(isUnanswered);
      return reason === undefined ? [] : { dest, state: Status_State.FAILED, reason };
    }),
    ...hookProblems,
    ...hooks.flatMap(({ name: dest, status }) =>
      status?.reason?.usesLastValid ? { dest, state: status.state, reason: status.reason } : [],
    ),
    ...configErrors.map((message) =>
      RenderProblem.fromPartial({
        state: Status_State.FAILED,
        reason: { code: 'ConfigInvalid', message },
      }),
    ),
  ];
}

/**
 * Whether a file has a problem that no later revision has caused. One that has matched the revision may since have got
 * a template that fails, or have lost its service.
 */
function lacksRevision({ status, reloadDue, cause }: ResourceStatus, revision: number): boolean {
  const state = stateName(status);
  if (!isProblem(state)) return false;
  if (reloadDue || (status?.appliedRevision ?? 0) < revision) return true;
  return state !== 'paused' && (cause?.revision ?? 0) <= revision;
}

/** The files that something other than the revision has changed, such as an edit of a template. */
function otherFilesWritten(sinceMs: number, waited: RenderWaitResponse, { resources }: RenderStatusResponse) {
  const listed = new Set(waited.files.map(({ dest }) => dest));
  return resources
    .filter(({ dest, swappedAt }) => !listed.has(dest) && swappedAt >= sinceMs)
    .filter(({ status }) => stateName(status) !== 'failed')
    .map(({ dest, status }) => ({ dest, revision: status?.appliedRevision ?? 0 }));
}

/** The status can't tell this, because the hook may have been renamed during the wait. Only files have absolute paths. */
function isProblemOfHook(problem: RenderProblem): boolean {
  return !isWarning(problem) && problem.dest !== '' && !isAbsolute(problem.dest);
}

function isUnanswered(reason: RenderProblem['reason']): boolean {
  return reason?.code === 'LookupUnanswered';
}

function caveatOfNotice({ reason }: RenderProblem): Finding | undefined {
  return reason && caveatOf(reason);
}

/** Replaces a message of several lines with its summary, because the first line of a program's output rarely has the cause. */
function abridged(notice: RenderProblem): RenderProblem {
  const { dest, reason } = notice;
  const [first = '', ...rest] = reason?.message.trimEnd().split('\n') ?? [];
  if (reason === undefined || isWarning(notice) || rest.length === 0) return notice;
  // An error of conf.d or a template has no destination. Its first line says where it is, and what is wrong.
  const message = `${dest === '' ? first : reason.summary} (confetctl why has the details)`;
  return { ...notice, reason: { ...reason, message } };
}
