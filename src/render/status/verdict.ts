// Sums up a wait on this host. Whoever passes the response on may hide or shorten its messages, but not change its verdict.

import {
  type RenderProblem,
  type RenderStatusResponse,
  type RenderWaitResponse,
  Status_State,
} from '../../proto/generated/render.js';
import { caveatOf, type Finding, isWarning, sortedBySeverity } from '../../success/index.js';
import type { WaitOptions } from './waits.js';

/** Judges a wait for one change. Problems that don't fail it become warnings of one line. */
export function judgeChange(waited: RenderWaitResponse): RenderWaitResponse {
  const { problems, notices } = waited;
  return withVerdict({ ...waited, notices: notices.map(abridged) }, [
    ...problems.map(({ reason }) => (reason?.code === 'KeysSkipped' ? 'skipped' : 'failed')),
    ...notices.flatMap((notice) => caveatOfNotice(notice) ?? []),
  ]);
}

/** Judges a wait for all files and hooks. Every warning counts, and so do stale lists and halted rollouts. */
export function judgeRevision(
  waited: RenderWaitResponse,
  { staleLists = [], halts = [] }: Partial<Pick<RenderStatusResponse, 'staleLists' | 'halts'>> = {},
  { acceptsOldFiles }: Pick<WaitOptions, 'acceptsOldFiles'> = {},
): RenderWaitResponse {
  // Without an answer from DNS, a file isn't known to be current.
  const failed = new Set(waited.problems.map(({ dest }) => dest));
  const unanswered = waited.notices.filter(
    ({ dest, reason }) => reason?.code === 'LookupUnanswered' && !acceptsOldFiles && !failed.has(dest),
  );
  const problems = [
    ...waited.problems,
    ...unanswered.map((notice) => ({ ...notice, state: Status_State.FAILED })),
  ];
  const notices = waited.notices.filter((notice) => !unanswered.includes(notice));
  const ofHost = (reason: RenderProblem['reason']) => ({ dest: '', state: Status_State.UNSPECIFIED, reason });
  const stale = staleLists.map(({ reason }) => ofHost(reason));
  // A file that has failed or is blocked says more than the halt.
  const halted = problems.length > 0 ? [] : halts.map(ofHost);
  return withVerdict({ ...waited, hooks: [], problems, notices: [...halted, ...stale, ...notices] }, [
    ...problems.map(() => 'failed' as const),
    ...halted.map(() => 'halted' as const),
    ...stale.map(() => 'stale' as const),
    ...notices.filter(isWarning).map((warning) => caveatOfNotice(warning) ?? 'warning'),
  ]);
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
