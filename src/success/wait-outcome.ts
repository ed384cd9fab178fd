// Derives the findings from the response to a wait, for confetctl and for a host that answers the fleet.

import {
  RenderProblem,
  type RenderStatusResponse,
  type RenderWaitResponse,
  type ResourceStatus,
  Status_State,
} from '../proto/generated/render.js';
import { isProblem, STATES, stateName } from '../proto/index.js';
import { caveatOf, type Finding } from './findings.js';

/** What a wait on one host has found, and the messages that explain it. Whether a key is unread isn't among it. */
export interface WaitOutcome {
  readonly findings: readonly Finding[];
  readonly problems: readonly RenderProblem[];
  readonly warnings: readonly RenderProblem[];
}

/** The outcome of a wait for one change. The problems of unrelated files become warnings of one line. */
export function outcomeOfChange({ problems, notices }: RenderWaitResponse): WaitOutcome {
  const findings = [
    ...problems.map(({ reason }) => (reason?.code === 'KeysSkipped' ? 'skipped' : 'failed')),
    ...notices.flatMap((notice) => caveatOfNotice(notice) ?? []),
  ];
  return { findings: [...new Set(findings)], problems, warnings: notices.map(abridged) };
}

/** The outcome of a wait for all files and hooks. `status` must have been read after the wait. */
export function outcomeOfRevision(
  revision: number,
  response: RenderWaitResponse,
  { resources, hooks, configErrors, staleLists }: RenderStatusResponse,
): WaitOutcome {
  const awaited = new Map(response.problems.map((problem) => [problem.dest, problem]));
  // While a later change is pending, the status doesn't show that the file has never got this revision.
  const failed = resources.filter(
    (file) =>
      lacksRevision(file, revision) || (awaited.has(file.dest) && stateName(file.status) !== 'up_to_date'),
  );
  const listed = new Set([...resources.map(({ dest }) => dest), ...hooks.map(({ name }) => name)]);
  const previousFiles = new Map(
    [...response.notices, ...response.problems]
      .filter((one) => !isWarning(one))
      .map((one) => [one.dest, one.previousFile]),
  );
  const problems = [
    // The status omits what is hidden from the caller. The response has its problems, but not their codes.
    ...response.problems.filter(({ dest, reason }) => !listed.has(dest) && reason?.code === ''),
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
    ...[...response.problems, ...response.notices].filter(
      (one) => !isWarning(one) && hooks.some(({ name }) => name === one.dest),
    ),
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
  const isReported = ({ dest, reason }: RenderProblem): boolean =>
    isUnanswered(reason) && problems.some((problem) => problem.dest === dest);
  const warnings = response.notices.filter((notice) => isWarning(notice) && !isReported(notice));
  const stale = staleLists.map(({ reason }) => ({ dest: '', state: Status_State.UNSPECIFIED, reason }));
  const findings: Finding[] = [
    ...(problems.length > 0 ? (['failed'] as const) : []),
    ...stale.map(() => 'stale' as const),
    ...warnings.map((warning) => caveatOfNotice(warning) ?? 'warning'),
  ];
  return { findings: [...new Set(findings)], problems, warnings: [...stale, ...warnings] };
}

/** The state of a host after a wait, its problems with the most severe first, and how its services got the `files`. */
export function summarizeWait(outcome: WaitOutcome, files: RenderWaitResponse['files']) {
  const problems = outcome.problems.toSorted((a, b) => severity(a) - severity(b));
  const [worst] = problems;
  const state = worst === undefined || isWarning(worst) ? 'up_to_date' : stateName(worst);
  const activation = (['reloaded', 'updated'] as const).find((method) =>
    files.some((file) => file.activation === method),
  );
  // A wait gives up on a pending hook if a host that the hook waits for is stuck.
  return { state: state === 'pending' ? 'blocked' : state, problems, ...(activation && { activation }) };
}

/** A skipped value has no state, and comes last. */
function severity(problem: RenderProblem): number {
  return isWarning(problem) ? STATES.length : STATES.indexOf(stateName(problem));
}

/** Whether a notice is the warning of a file, such as `Unverified`, and not the problem of another one. */
export function isWarning({ state }: RenderProblem): boolean {
  return state === Status_State.UNSPECIFIED;
}

/** Whether a notice fails a wait for all files, if no status tells more. A pause that holds a change back is no notice. */
export function failsRevision(notice: RenderProblem): boolean {
  return isWarning(notice) ? isUnanswered(notice.reason) : notice.state !== Status_State.PAUSED;
}

function isUnanswered(reason: RenderProblem['reason']): boolean {
  return reason?.code === 'LookupUnanswered';
}

function caveatOfNotice({ reason }: RenderProblem): Finding | undefined {
  return reason && caveatOf(reason);
}

function abridged(notice: RenderProblem): RenderProblem {
  const [first, ...rest] = notice.reason?.message.trimEnd().split('\n') ?? [];
  if (notice.reason === undefined || isWarning(notice) || rest.length === 0) return notice;
  return { ...notice, reason: { ...notice.reason, message: `${first} …` } };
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
