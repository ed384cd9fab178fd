// Sums up a wait on this host, as the table in `grading/` grades its problems. Whoever passes the response on may hide or
// shorten its messages, but not change its verdict.

import { fails, findingOf, isWarning, type Question, sortedBySeverity } from '../../grading/index.ts';
import {
  Problem,
  type RenderStatusResponse,
  type RenderWaitResponse,
  Status_State,
} from '../../proto/generated/render.ts';
import { REASONS } from '../model/index.ts';
import type { RawProblem } from './encode.ts';
import type { WaitOptions } from './waits.ts';

const MAX_NOTES = 100;

/** The column of the table that grades a wait. */
export function columnOf({ includesEarlier, acceptsOldFiles }: WaitOptions): Question {
  if (!includesEarlier) return 'change';
  return acceptsOldFiles ? 'drain' : 'wait';
}

/** Adds the verdict. Afterwards, the `problems` are what has kept the change from a file or a hook, and the `notices` all else. */
export function sumUp(
  waited: RenderWaitResponse,
  options: WaitOptions,
  { staleLists = [], halts = [] }: Partial<Pick<RenderStatusResponse, 'staleLists' | 'halts'>> = {},
): RenderWaitResponse {
  const column = columnOf(options);
  const failures = waited.problems.filter((problem) => fails(problem, column));
  const failed = new Set(failures.map(({ subject }) => subject));
  const others = [
    // A file that has failed or is blocked says more than the halt.
    ...[...(failures.length > 0 ? [] : halts), ...staleLists.map(({ reason }) => reason)].map((reason) =>
      Problem.fromPartial({ reason }),
    ),
    ...waited.problems.filter((problem) => !fails(problem, column)),
    ...waited.notices,
  ];
  // Of the notices, only warnings are the caller's own. One failure is enough for each file.
  const isFailure = (one: Problem): boolean =>
    isWarning(one) && findingOf(one, column) === 'failed' && !failed.has(one.subject);
  const problems = sortedBySeverity([
    ...failures,
    ...others.filter(isFailure).map((one) => ({ ...one, state: Status_State.FAILED })),
  ]);
  const notices = others.filter((one) => !isFailure(one));
  // A value that is skipped, and isn't among the problems, is somebody else's.
  const own = notices.filter((one) => isWarning(one) && findingOf(one, column) !== 'skipped');
  const findings = [...new Set([...problems, ...own].flatMap((one) => findingOf(one, column) ?? []))];
  const activation = ['reloaded', 'updated'].find((method) =>
    waited.files.some((file) => file.activation === method),
  );
  const state = waited.timedOut ? Status_State.PENDING : stateOfHost(problems[0]);
  return {
    ...waited,
    ...(options.includesEarlier ? { notices, hooks: [] } : { notices: notices.map(abridged) }),
    problems,
    verdict: { state, findings, activation },
  };
}

/**
 * Leaves out the notices that repeat one of the `problems`, and bounds the others. The warnings of the change itself must
 * not be displaced by the failures of many other files. The first warning of each kind stays, since the verdict rests on it.
 */
export function listNotes<Entry extends RawProblem>(
  notices: readonly Entry[],
  problems: readonly RawProblem[],
): { readonly listed: readonly Entry[]; readonly more: number } {
  const textOf = ({ subject, reason }: RawProblem): string => JSON.stringify([subject, reason]);
  const reported = new Set(problems.map(textOf));
  const others = notices.filter((note) => !reported.has(textOf(note)));
  if (others.length <= MAX_NOTES) return { listed: others, more: 0 };
  const warnings = others.filter(({ reason }) => REASONS[reason.code].state === 'UpToDate');
  const findings = warnings.filter((one) => findingOf(one, 'change') !== undefined && !fails(one, 'change'));
  const firsts = new Map(warnings.toReversed().map((one) => [one.reason.code, one]));
  const listed = [...new Set([...findings, ...warnings, ...others])].filter(
    (one, index) => index < MAX_NOTES || firsts.get(one.reason.code) === one,
  );
  return { listed, more: others.length - listed.length };
}

function stateOfHost(worst: Problem | undefined): Status_State {
  if (worst === undefined || isWarning(worst)) return Status_State.UP_TO_DATE;
  // A wait gives up on a pending hook if a host that the hook waits for is stuck.
  return worst.state === Status_State.PENDING ? Status_State.BLOCKED : worst.state;
}

/** Replaces a message of several lines with its summary, because the first line of a program's output rarely has the cause. */
function abridged(note: Problem): Problem {
  const { subject, reason } = note;
  const [first = '', ...rest] = reason?.message.trimEnd().split('\n') ?? [];
  if (reason === undefined || isWarning(note) || rest.length === 0) return note;
  // An error of conf.d or a template has no destination. Its first line says where it is, and what is wrong.
  const message = `${subject === '' ? first : reason.summary} (confetctl why has the details)`;
  return { ...note, reason: { ...reason, message } };
}
