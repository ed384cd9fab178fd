import type {
  HookStatus,
  RenderStatusResponse,
  RenderWaitResponse,
} from '../../../proto/generated/render.js';
import { inSubtrees } from '../../backends/index.js';
import type { HookOutcome, HookReport, HookRun, HookState } from '../../hooks/index.js';
import type { Reason, Warning } from '../core/reasons.js';
import { stateOf } from '../core/status.js';
import { encodeReason, encodeState, encodeStatus } from './encode.js';
import type { RenderEvent } from './events.js';
import { describeReason } from './messages.js';

/** The error is usually at the end of a command's output. */
const MAX_OUTPUT_LENGTH = 2_000;

/** Adds the hooks to the status of the files. Hooks have subscriptions of their own, so they alone may lose the source. */
export function withHooks(files: RenderStatusResponse, reports: readonly HookReport[]): RenderStatusResponse {
  const status = { ...files, hooks: reports.map(encodeHook) };
  const outage = reports.map(({ state }) => state).find((state) => state.is === 'Disconnected');
  if (outage === undefined || files.sourceState === 'lost') return status;
  return { ...status, sourceState: 'lost', sourceError: outage.error, sourceSince: outage.since };
}

function encodeHook(report: HookReport): HookStatus {
  const { hook, state, deliveredRevision, wantedRevision, backlog, lastRun, totals } = report;
  const status = {
    reason: reasonOf(state),
    warnings: warningsOf(lastRun),
    appliedRevision: deliveredRevision,
    retryAt: state.is === 'Failed' ? state.retryAt : undefined,
  };
  const { name, subtrees } = hook;
  return {
    name,
    status: encodeStatus(status, name),
    subtrees: [...subtrees],
    wantedRevision,
    backlog,
    ...totals,
  };
}

/** Adds the hooks that a revision concerns to the result of waiting for its files. */
export function withHookOutcomes(
  files: RenderWaitResponse,
  outcomes: readonly HookOutcome[],
): RenderWaitResponse {
  const problemsWith = (wanted: HookOutcome['outcome']) =>
    outcomes.flatMap(({ outcome, report: { hook, state } }) => {
      const reason = outcome === wanted ? reasonOf(state) : undefined;
      if (reason === undefined) return [];
      return [
        { dest: hook.name, state: encodeState(stateOf(reason)), reason: encodeReason(reason, hook.name) },
      ];
    });
  const readers = outcomes
    .filter(({ outcome }) => outcome !== 'failedEarlier')
    .map(({ report }) => report.hook);
  return {
    ...files,
    unread: files.unread && readers.length === 0,
    unreadKeys: files.unreadKeys.filter((key) => !readers.some(({ subtrees }) => inSubtrees(subtrees, key))),
    timedOut: files.timedOut || outcomes.some(({ outcome }) => outcome === 'aborted'),
    problems: [...files.problems, ...problemsWith('failed')],
    notices: [...files.notices, ...problemsWith('failedEarlier')],
    hooks: outcomes.filter(({ outcome }) => outcome === 'delivered').map(({ report }) => report.hook.name),
  };
}

export function hookEvent({ hook: { name }, state }: HookReport, run: HookRun | undefined): RenderEvent {
  if (run === undefined) return { type: 'hook', name };
  const [warning] = warningsOf(run);
  const retryAt = state.is === 'Failed' ? state.retryAt : undefined;
  return {
    type: 'hook',
    name,
    run: {
      revision: run.revision,
      durationMs: run.result.durationMs,
      error: run.result.ok ? undefined : describeReason(failureOf(run), name),
      warning: warning && describeReason(warning, name),
      retryInMs: retryAt && retryAt - run.at,
    },
  };
}

function reasonOf(state: HookState): Reason | undefined {
  switch (state.is) {
    case 'Idle':
      return undefined;
    case 'Starting':
      return { code: 'HookWaiting' };
    case 'Running':
      return { code: 'HookRunning' };
    case 'RunningElsewhere':
      return { code: 'HookRunning', host: state.host };
    case 'Disconnected':
      // The status of the source has the error, which not every user may see.
      return { code: 'HookWaiting' };
    case 'Uncoordinated':
      return { code: state.isPermanent ? 'ConfigInvalid' : 'HookWaiting', detail: state.error };
    case 'Failed':
      return failureOf(state.run);
  }
}

function failureOf({ result: { exit, output } }: HookRun): Reason {
  return { code: 'HookFailed', exit, output: output.trim().slice(-MAX_OUTPUT_LENGTH) };
}

function warningsOf(run: HookRun | undefined): readonly Warning[] {
  return run?.gap === undefined ? [] : [{ code: 'HookGap', gap: run.gap.cause }];
}
