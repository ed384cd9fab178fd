import { isAbsolute } from 'node:path';
import { isWarning, verdictOf } from '../../grading/index.ts';
import { truncated } from '../../lib/text/index.ts';
import type { Problem as DaemonProblem, RenderWaitResponse } from '../../proto/generated/render.ts';
import { stateName } from '../../proto/index.ts';
import type { SessionWaitOptions } from '../../render/index.ts';
import { encodeProblem, problemOf, type ReportedProblem } from '../hosts/problem.ts';
import { bitmapOfNames, encodeReads, type FleetAnswer, type FleetRequest } from './records.ts';

/** The call of a host's own API that a request stands for. */
export interface RequestedRenderer {
  wait(revision: number, timeoutMs: number, options: SessionWaitOptions): Promise<RenderWaitResponse>;
}

/** A call of `wait` can't be cancelled, so this is how long one may outlast its request. */
const WAIT_MS = 30_000;
/** How often the reason why a server isn't up is brought up to date. */
const SERVERS_MS = 500;
/** Bounds for the size of an answer: about 25 KB. */
const MAX_MESSAGES = 5;
const MAX_CHANGED = 10;
const MAX_SUBJECT_LENGTH = 200;

/** While a server isn't up, `progress` gets the reason, so that the caller has it when its time is up. */
export function waitHandler(renderer: RequestedRenderer) {
  return async (
    request: FleetRequest<'wait'>,
    revision: number,
    signal: AbortSignal,
    progress?: (answer: FleetAnswer<'wait'>) => Promise<void>,
  ): Promise<FleetAnswer<'wait'> | undefined> => {
    let answer = await awaitRequest(renderer, request, revision);
    let told: string | undefined;
    while (answer !== undefined) {
      const reason = whyServersPending(answer);
      if (reason === undefined) return answer;
      if (signal.aborted) return undefined;
      if (reason !== told) await progress?.({ ...answer, state: 'pending' });
      told = reason;
      answer = await awaitRequest(renderer, request, revision, awaitingChecks(request));
    }
    return undefined;
  };
}

/** The options of a further wait, while health checks have yet to answer. */
export function awaitingChecks({ strict }: FleetRequest<'wait'>): SessionWaitOptions {
  return { backendsTimeoutMs: SERVERS_MS, ...(strict && { serversTimeoutMs: SERVERS_MS }) };
}

/** Whether the files and hooks are done, so that at most a backend is down. */
export function isApplied({ problems = [] }: FleetAnswer<'wait'>): boolean {
  return problems.every(({ reason }) => reason.code === 'BackendDown');
}

/** Undefined unless the files and hooks are done, and a server or a backend that the wait judges isn't up yet. */
export function whyServersPending(answer: FleetAnswer<'wait'>): string | undefined {
  return isApplied(answer)
    ? answer.warnings?.find(({ reason }) => reason.caveat === 'unhealthy')?.reason.message
    : undefined;
}

/** Resolves with undefined if the host hasn't applied what a request waits for within `timeoutMs`. */
export async function awaitRequest(
  renderer: RequestedRenderer,
  request: FleetRequest<'wait'>,
  requestRevision: number,
  options: SessionWaitOptions = {},
  timeoutMs = WAIT_MS,
): Promise<FleetAnswer<'wait'> | undefined> {
  const { revision = requestRevision, change, digest, strict } = request;
  const response = await renderer.wait(revision, timeoutMs, {
    backendsTimeoutMs: 0,
    ...(strict && { serversTimeoutMs: 0 }),
    ...options,
    ...(change ?? { includesEarlier: true, refreshes: true, digest }),
  });
  if (response.timedOut) return undefined;
  return { ...toAnswer(response), ...(change && unreadOf(response, change.keys)) };
}

function unreadOf(response: RenderWaitResponse, keys: readonly string[]) {
  const { nearMisses, isAllExcluded } = response;
  return {
    ...encodeReads(keys, response),
    ...(isAllExcluded && { isAllExcluded }),
    ...(nearMisses.length > 0 && { nearlyRead: bitmapOfNames(keys, nearMisses) }),
  };
}

/** Has the whole verdict, but only the first of the messages, files and hooks. */
function toAnswer(response: RenderWaitResponse): FleetAnswer<'wait'> {
  const { problems, notices: warnings, moreNotices, files, hooks, latencyMs } = response;
  const { findings, ...verdict } = verdictOf(response);
  const more =
    Math.max(0, problems.length - MAX_MESSAGES) + Math.max(0, warnings.length - MAX_MESSAGES) + moreNotices;
  // A warning that a finding rests on must not be displaced by the problems of unrelated files.
  const rank = (note: DaemonProblem): number => (isWarning(note) ? 0 : note.mayRead ? 1 : 2);
  const ownFirst = warnings.toSorted((a, b) => rank(a) - rank(b));
  return {
    ...verdict,
    ...(latencyMs > 0 && { latencyMs }),
    ...(files.length > 0 && { files: files.slice(0, MAX_CHANGED) }),
    ...(hooks.length > 0 && { hooks: hooks.slice(0, MAX_CHANGED) }),
    ...(findings.length > 0 && { findings }),
    ...(problems.length > 0 && { problems: problems.slice(0, MAX_MESSAGES).map(toMessage) }),
    ...(warnings.length > 0 && { warnings: ownFirst.slice(0, MAX_MESSAGES).map(toWarning) }),
    ...(more > 0 && { more }),
  };
}

function toMessage(problem: DaemonProblem): ReportedProblem {
  return encodeProblem(problemOf(truncated(problem.subject, MAX_SUBJECT_LENGTH), problem));
}

/**
 * The problem of a file that the wait doesn't concern is only mentioned, without its steps. Of such a hook, only the state
 * is told: the message has its keys and its output, and every user who may wait can read every answer.
 */
function toWarning(note: DaemonProblem): ReportedProblem {
  const problem = toMessage(note);
  if (isWarning(note)) return problem;
  const { dest, reason, mayRead } = problem;
  const { code, summary = stateName(note) } = reason;
  const isHook = note.subject !== '' && !isAbsolute(note.subject);
  return encodeProblem({
    dest,
    state: 'warning',
    reason: { code, message: isHook ? summary : reason.message },
    mayRead,
  });
}
