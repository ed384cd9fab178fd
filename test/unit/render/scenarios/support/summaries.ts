// Flattens the renderer's responses into a few strings, which tests compare more easily than nested messages.

import {
  type Problem,
  type RenderWaitResponse,
  type ResourceStatus,
  Status_State,
} from '../../../../../src/proto/generated/render.ts';
import { commandLine } from '../../../../../src/proto/next-steps.ts';
import { isProblem, stateName } from '../../../../../src/proto/render-status.ts';

export function summarizeStatus(file: ResourceStatus, nowMs: number) {
  const { reason, warnings = [], appliedRevision = 0 } = file.status ?? {};
  const state = stateName(file.status);
  return {
    ...file,
    state,
    appliedRevision,
    lastError: isProblem(state) ? (reason?.message ?? '') : '',
    waiting: state === 'pending' ? (reason?.message ?? '') : '',
    warning: warnings.map(({ message }) => message).join('; '),
    commands: [reason, ...warnings]
      .flatMap((one) => one?.steps ?? [])
      .flatMap((step) => commandLine(step) ?? []),
    pending: nextSteps(file, nowMs),
  };
}

/** Such as `reload, retry in 4s`. */
function nextSteps({ status, reloadDue }: ResourceStatus, nowMs: number): string {
  const delay = status?.retryAt ? `in ${Math.ceil((status.retryAt - nowMs) / 1000)}s` : '';
  if (stateName(status) === 'pending') {
    if (delay === '') return reloadDue ? 'reload' : 'render';
    return `${reloadDue ? 'reload' : 'write'} ${delay}`;
  }
  if (stateName(status) === 'failed' && reloadDue && delay === '') return 'reload at the next change';
  return [...(reloadDue ? ['reload'] : []), ...(delay === '' ? [] : [`retry ${delay}`])].join(', ');
}

/** A failure needs no prefix. */
const PREFIXES: Partial<Record<Status_State, string>> = {
  [Status_State.BLOCKED]: 'blocked',
  [Status_State.PAUSED]: 'paused',
};

export function summarizeWait(response: RenderWaitResponse) {
  const line = ({ subject, state, reason }: Problem): string =>
    [subject, PREFIXES[state], reason?.message].filter(Boolean).join(': ');
  return { ...response, errors: response.problems.map(line), warnings: response.notices.map(line) };
}
