import { maskCredentials } from '../../lib/credentials/index.ts';
import type {
  CommandStatus,
  HookStatus,
  Problem,
  RenderStatusResponse,
  RenderWaitResponse,
} from '../../proto/generated/render.ts';
import type { ConfigError } from '../desired/index.ts';
import {
  exhaustionOf,
  failureOf,
  type HookOutcome,
  type HookReport,
  type HookRun,
  isHookKey,
  loopOf,
  reasonOfBlock,
  shownKey,
  situationOf,
} from '../hooks/index.ts';
import {
  describeReason,
  explain,
  type Reason,
  type RenderEvent,
  stateOf,
  type Warning,
} from '../model/index.ts';
import { type ConfigFailure, configFailureOfHook, toldBy, withConfigFailure } from './config-failure.ts';
import { encodeExit, encodeProblem, encodeStatus, type RawProblem } from './encode.ts';
import type { WaitOptions } from './waits.ts';

/**
 * Adds the hooks to the status of the files. Hooks have subscriptions of their own, so they alone may lose the source. That
 * is a problem of the daemon unless they are optional.
 */
export function withHooks<Files extends Omit<RenderStatusResponse, 'resources'>>(
  files: Files,
  reports: readonly HookReport[],
  errors: readonly ConfigError[] = [],
): Files {
  const failures = reports.map(({ hook }) => configFailureOfHook(hook, errors));
  const told = toldBy(failures);
  const status = {
    ...files,
    hooks: reports.map((report, index) => encodeHook(report, failures[index])),
    configErrors: files.configErrors.filter((message) => !told.has(message)),
  };
  const outage = reports
    .flatMap(({ hook, state }) => (hook.optional ? [] : state))
    .find((state) => state.is === 'Disconnected');
  if (outage === undefined || files.sourceState === 'lost') return status;
  return {
    ...status,
    sourceState: 'lost',
    sourceError: maskCredentials(outage.error),
    sourceSince: outage.since,
  };
}

function encodeHook(report: HookReport, configFailure: ConfigFailure | undefined): HookStatus {
  const { hook, state, deliveredRevision, wantedRevision, backlog, lastRun, loopKey, totals } = report;
  const [reason, gap] = [reasonOfHook(report), report.skippedGap];
  const isStuck = !['UpToDate', 'Pending'].includes(stateOf(reason)) || state.is === 'AwaitingHosts';
  const status = {
    reason,
    warnings: [
      ...(gap && !gap.isAccepted ? [{ code: 'HookGap', gap: gap.cause, isStuck } as const] : []),
      ...warningsOf(lastRun),
      ...(loopKey === undefined || state.is === 'Looping' ? [] : [loopOf(loopKey)]),
    ].map((warning) => graded(warning, hook)),
    appliedRevision: deliveredRevision,
    retryAt: state.is === 'Failed' ? state.retryAt : undefined,
    triesNewerChange: configFailure === undefined && triesNewerChange(report),
  };
  const { name, subtrees } = hook;
  const isPauseIdle = state.is === 'Paused' && state.isIdle && report.block === undefined;
  return {
    name,
    status: {
      ...encodeStatus(withConfigFailure(status, configFailure), situationOf(name)),
      ...(isPauseIdle && { isPauseIdle }),
    },
    subtrees: [...subtrees],
    patterns: [...(hook.patterns ?? [])],
    wantedRevision,
    backlog,
    ...totals,
    lastRun: lastRun && encodeRun(lastRun),
    lastOutput: lastRun?.result.output ?? '',
  };
}

/** Whether the retry that runs has newer changes. Without `batch`, it only repeats the change that has failed. */
function triesNewerChange({ hook, state, wantedRevision }: HookReport): boolean {
  return (
    hook.batch && state.is === 'Failed' && state.retryAt === undefined && wantedRevision > state.run.revision
  );
}

function encodeHookProblem(problem: RawProblem): Problem {
  return encodeProblem(problem, situationOf(problem.subject));
}

function encodeRun({ at, revision, result: { is, outcome, exit, durationMs } }: HookRun): CommandStatus {
  const ok = is === 'succeeded';
  return {
    at,
    revision,
    ok,
    outcome,
    durationMs,
    exit: exit && encodeExit(exit),
    command: '',
    skipped: false,
  };
}

/** Adds the hooks that a revision concerns to the result of waiting for its files. See `WaitOptions.skipsHooks`. */
export function withHookOutcomes(
  files: RenderWaitResponse,
  outcomes: readonly HookOutcome[],
  { skipsHooks = false, includesEarlier = false }: Pick<WaitOptions, 'skipsHooks' | 'includesEarlier'>,
  errors: readonly ConfigError[] = [],
): RenderWaitResponse {
  const problemsWith = (wanted: HookOutcome['outcome']) =>
    outcomes.flatMap(({ outcome, report }) => {
      const { hook } = report;
      const reason = outcome === wanted ? reasonOfHook(report) : undefined;
      return reason === undefined ? [] : [encodeHookProblem({ subject: hook.name, reason })];
    });
  // An omission is a past event, which only the wait for its own change reports.
  const omissions = outcomes.flatMap(({ outcome, report: { hook, lastRun } }) =>
    warningsOf(outcome === 'delivered' && !includesEarlier ? lastRun : undefined)
      .filter(({ code }) => code === 'HookValueOmitted')
      .map((warning) => encodeHookProblem({ subject: hook.name, reason: warning })),
  );
  const missed = outcomes
    .filter(({ outcome }) => outcome === 'missed')
    .map(({ report }) =>
      encodeHookProblem({ subject: report.hook.name, reason: { code: 'HookFailed', isMissed: true } }),
    );
  const readers = outcomes
    .filter(({ outcome }) => outcome !== 'failedEarlier')
    .map(({ report }) => report.hook);
  // A drain only warns of these errors, and the answer for all files has them already.
  const outdated = (skipsHooks || includesEarlier ? [] : readers).flatMap((hook) => {
    const failure = hook.optional ? undefined : configFailureOfHook(hook, errors);
    return failure === undefined ? [] : { subject: hook.name, ...failure };
  });
  const told = toldBy(outdated);
  const failures = [...problemsWith('failed'), ...missed, ...outdated.map(encodeHookProblem)];
  if (includesEarlier) failures.push(...problemsWith('failedEarlier'));
  const skipped = skipsHooks ? [...failures, ...problemsWith('aborted')] : [];
  const ofOptional = outcomes.flatMap(({ outcome, report }) => {
    const reason = outcome === 'optional' ? reasonOfHook(report) : undefined;
    if (reason === undefined || stateOf(reason) === 'Pending') return [];
    // The steps are left to `status`, since they would fill the output of every deployment.
    const problem = encodeHookProblem({ subject: report.hook.name, reason });
    return { ...problem, reason: problem.reason && { ...problem.reason, steps: [] } };
  });
  return {
    ...files,
    unread: files.unread && readers.length === 0,
    ...(files.isAllExcluded && { isAllExcluded: readers.length === 0 }),
    unreadKeys: files.unreadKeys.filter((key) => !readers.some((hook) => isHookKey(hook, key))),
    timedOut: files.timedOut || (!skipsHooks && outcomes.some(({ outcome }) => outcome === 'aborted')),
    problems: [...files.problems, ...(skipsHooks ? [] : failures)],
    notices: [
      ...files.notices.filter(({ reason }) => !told.has(reason?.message ?? '')),
      ...skipped,
      ...ofOptional,
      ...omissions,
    ],
    hooks: outcomes.filter(({ outcome }) => outcome === 'delivered').map(({ report }) => report.hook.name),
  };
}

export function hookEvent({ hook: { name }, state }: HookReport, run: HookRun | undefined): RenderEvent {
  if (run === undefined) return { type: 'hook', name };
  const [warning] = warningsOf(run);
  const stuck = 'stuck' in state ? state.stuck : run.changes;
  const retryAt = state.is === 'Failed' ? state.retryAt : undefined;
  return {
    type: 'hook',
    name,
    run: {
      revision: run.revision,
      durationMs: run.result.durationMs,
      error: run.result.is === 'succeeded' ? undefined : explain(failureOf(run, stuck), situationOf(name)),
      warning: warning && describeReason(warning, name),
      retryInMs: retryAt && retryAt - run.at,
    },
  };
}

/** A block takes precedence over runs for earlier changes, unless they fail. */
function reasonOfHook(report: HookReport): Reason | undefined {
  const { hook, block } = report;
  const own = reasonOf(report);
  const reason =
    block === undefined || !['UpToDate', 'Pending'].includes(stateOf(own)) ? own : reasonOfBlock(block, hook);
  return reason && graded(reason, hook);
}

/** Adds what the table in `grading/` needs to know about the hook. */
function graded<One extends Reason | Warning>(reason: One, { optional }: HookReport['hook']): One {
  return optional ? { ...reason, isOptional: true } : reason;
}

function reasonOf({ state, loopKey = '' }: HookReport): Reason | undefined {
  switch (state.is) {
    case 'Idle':
      return undefined;
    case 'Running':
      return { code: 'HookRunning' };
    case 'RunningElsewhere':
      return { code: 'HookRunning', host: state.host };
    case 'Starting':
    case 'Disconnected':
      // The status of the source has the error of an outage, which not every user may see.
      return { code: 'HookWaiting' };
    case 'Uncoordinated':
      return { code: state.isPermanent ? 'ConfigInvalid' : 'HookWaiting', detail: state.error };
    case 'Paused':
      return state.reason;
    case 'Debouncing':
      return { code: 'Debouncing' };
    case 'Looping':
      return loopOf(loopKey);
    case 'AwaitingFiles':
      return { code: 'HookAwaitsFiles' };
    case 'AwaitingHosts':
      return { code: 'HookAwaitsHosts', hosts: state.awaited.names, count: state.awaited.count };
    case 'Held':
      return { code: 'HookHeld', by: state.by, keys: state.keys };
    case 'Exhausted':
      return exhaustionOf(state);
    case 'Refused':
    case 'Failed':
      return failureOf(state.run, state.stuck);
  }
}

function warningsOf(run: HookRun | undefined): readonly Warning[] {
  if (run?.gap !== undefined) return [{ code: 'HookGap', gap: run.gap.cause, isDelivered: true }];
  const omitted = run?.result.omitted;
  return omitted === undefined ? [] : [{ code: 'HookValueOmitted', keys: [shownKey(omitted)] }];
}
