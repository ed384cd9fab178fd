import { type RenderProblem, type RenderWaitResponse, Status_State } from '../../proto/generated/render.js';
import { REASONS, type Reason, type Situation, stateOf, type Warning } from '../model/index.js';
import { encodeReason, encodeState } from './encode.js';

/** Something that a caller who waits for a change should know. `dest` is '' for conf.d and templates. */
export type Notice =
  { readonly dest: string; readonly reason: Reason } | { readonly dest: string; readonly warning: Warning };

const MAX_NOTICES = 100;

/** Encodes the `problems` that make a change fail, and the `notices` that don't. Each is reported once. */
export function encodeProblems(
  problems: readonly Notice[],
  notices: readonly Notice[],
  encode: (notice: Notice) => RenderProblem,
): Omit<
  RenderWaitResponse,
  'files' | 'hooks' | 'latencyMs' | 'timedOut' | 'unread' | 'unreadKeys' | 'nearMisses'
> {
  const reported = new Set(problems.map((problem) => JSON.stringify(problem)));
  const others = notices.filter((notice) => !reported.has(JSON.stringify(notice)));
  const listed = others.length <= MAX_NOTICES ? others : mostImportant(others);
  return {
    problems: problems.map(encode),
    notices: listed.map(encode),
    moreNotices: others.length - listed.length,
  };
}

/**
 * The warnings of the change itself must not be displaced by the failures of many other files. The first warning of each
 * kind stays in any case, since the verdict rests on it.
 */
function mostImportant(notices: readonly Notice[]): readonly Notice[] {
  const codes = new Set<string>();
  return notices
    .toSorted((a, b) => rank(a) - rank(b))
    .filter((notice, index) => {
      const isFirst = 'warning' in notice && !codes.has(notice.warning.code);
      if (isFirst) codes.add(notice.warning.code);
      return isFirst || index < MAX_NOTICES;
    });
}

function rank(problem: Notice): number {
  if ('reason' in problem) return 2;
  return REASONS[problem.warning.code].caveat === undefined ? 1 : 0;
}

export function encodeProblem(problem: Notice, situation: Situation): RenderProblem {
  const { dest } = problem;
  return 'reason' in problem
    ? { dest, state: encodeState(stateOf(problem.reason)), reason: encodeReason(problem.reason, situation) }
    : { dest, state: Status_State.UNSPECIFIED, reason: encodeReason(problem.warning, situation) };
}
