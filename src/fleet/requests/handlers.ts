import { truncated } from '../../lib/text/index.js';
import type {
  RenderProblem,
  RenderStatusResponse,
  RenderWaitResponse,
} from '../../proto/generated/render.js';
import { type BriefStatus, stateName } from '../../proto/index.js';
import { cleanKey } from '../../render/backends/index.js';
import type { WaitOptions } from '../../render/index.js';
import {
  isWarning,
  outcomeOfChange,
  outcomeOfRevision,
  summarizeWait,
  type WaitOutcome,
} from '../../success/index.js';
import { reportedReason } from '../hosts/reason.js';
import { type AnswerMessage, type FleetAnswer, type FleetRequest, toKeyBitmap } from './records.js';

/** The calls of a host's own API that requests stand for. */
export interface RequestedRenderer {
  status(): Promise<RenderStatusResponse>;
  briefStatus(): Promise<Pick<BriefStatus, 'configDigest'>>;
  wait(revision: number, timeoutMs: number, options: WaitOptions): Promise<RenderWaitResponse>;
  /** Reads the polled inputs again. Resolves with whether that has succeeded in time. */
  reread(timeoutMs: number): Promise<boolean>;
}

/** A call of `wait` can't be cancelled, so this is how long one may outlast its request. */
const WAIT_MS = 30_000;
/** How often the reason why a server isn't up is brought up to date. */
export const SERVERS_MS = 500;
/** Bounds for the size of an answer: about 25 KB. */
const MAX_MESSAGES = 5;
const MAX_CHANGED = 10;
const MAX_SUBJECT_LENGTH = 200;

/** A request is handled repeatedly until it has an answer, but needs only one successful read of the polled inputs. */
const requestsWithInputs = new WeakSet<FleetRequest<'wait'>>();

export function requestHandlers(renderer: RequestedRenderer) {
  return {
    /** While a server isn't up, `progress` gets the reason, so that the caller has it when its time is up. */
    async wait(
      request: FleetRequest<'wait'>,
      revision: number,
      signal: AbortSignal,
      progress?: (answer: FleetAnswer<'wait'>) => Promise<void>,
    ): Promise<FleetAnswer<'wait'> | undefined> {
      let answer = await awaitRequest(renderer, request, revision);
      let told: string | undefined;
      while (answer !== undefined) {
        const reason = whyServersPending(answer);
        if (reason === undefined) return answer;
        if (signal.aborted) return undefined;
        if (reason !== told) await progress?.({ ...answer, state: 'pending' });
        told = reason;
        answer = await awaitRequest(renderer, request, revision, { serversTimeoutMs: SERVERS_MS });
      }
      return undefined;
    },
  };
}

/** Undefined unless the files and hooks are done, and a strict wait has found a server that isn't up. */
export function whyServersPending({ problems = [], warnings = [] }: FleetAnswer<'wait'>): string | undefined {
  return problems.length > 0
    ? undefined
    : warnings.find(({ reason }) => reason.code === 'ServerNotUp')?.reason.message;
}

/** Resolves with undefined if the host hasn't applied what a request waits for within `timeoutMs`. */
export async function awaitRequest(
  renderer: RequestedRenderer,
  request: FleetRequest<'wait'>,
  requestRevision: number,
  options: WaitOptions = {},
  timeoutMs = WAIT_MS,
): Promise<FleetAnswer<'wait'> | undefined> {
  const { revision = requestRevision, change, digest, strict } = request;
  if (change !== undefined)
    return await awaitChange(
      renderer,
      revision,
      { ...(strict && { serversTimeoutMs: 0 }), ...options, ...change },
      timeoutMs,
    );
  if (!requestsWithInputs.has(request) && !(await renderer.reread(timeoutMs))) return undefined;
  requestsWithInputs.add(request);
  return await awaitAllFiles(renderer, revision, digest, timeoutMs, options);
}

async function awaitChange(
  renderer: RequestedRenderer,
  revision: number,
  change: WaitOptions & { readonly keys: readonly string[] },
  timeoutMs: number,
): Promise<FleetAnswer<'wait'> | undefined> {
  const response = await renderer.wait(revision, timeoutMs, change);
  if (response.timedOut) return undefined;
  const answer = {
    ...toAnswer(outcomeOfChange(response), response),
    ...(response.hooks.length > 0 && { hooks: response.hooks.slice(0, MAX_CHANGED) }),
  };
  if (response.unread) return { ...answer, unread: true };
  const unread = new Set(response.unreadKeys);
  if (unread.size === 0) return answer;
  return { ...answer, unread: toKeyBitmap(change.keys, (key) => unread.has(cleanKey(key))) };
}

/** Undefined if the time is up, or if the host has another configuration than that of `digest`. */
async function awaitAllFiles(
  renderer: RequestedRenderer,
  revision: number,
  digest: string | undefined,
  timeoutMs: number,
  options: WaitOptions = {},
): Promise<FleetAnswer<'wait'> | undefined> {
  // The wait covers only a configuration that was loaded before it.
  if (digest !== undefined && (await renderer.briefStatus()).configDigest !== digest) return undefined;
  const response = await renderer.wait(revision, timeoutMs, { ...options, includesEarlier: true });
  if (response.timedOut) return undefined;
  const status = await renderer.status();
  if (digest !== undefined && status.configDigest !== digest) return undefined;
  // The hooks and files that the options exempt aren't judged by their status, and their notices become warnings.
  const failed = new Set(response.problems.map(({ dest }) => dest));
  const exempt = new Set([
    ...(options.skipsHooks ? status.hooks.map(({ name }) => name) : []),
    ...(options.acceptsOldFiles
      ? status.resources.map(({ dest }) => dest).filter((dest) => !failed.has(dest))
      : []),
  ]);
  const outcome = outcomeOfRevision(revision, response, {
    ...status,
    hooks: status.hooks.filter(({ name }) => !exempt.has(name)),
    resources: status.resources.filter(({ dest }) => !exempt.has(dest)),
  });
  const notices = response.notices.filter((notice) => !isWarning(notice) && exempt.has(notice.dest));
  return toAnswer({ ...outcome, warnings: [...outcome.warnings, ...notices] }, response);
}

function toAnswer(
  outcome: WaitOutcome,
  { files, latencyMs, moreNotices }: RenderWaitResponse,
): FleetAnswer<'wait'> {
  const { findings, warnings } = outcome;
  const { problems, ...summary } = summarizeWait(outcome, files);
  const more =
    Math.max(0, problems.length - MAX_MESSAGES) + Math.max(0, warnings.length - MAX_MESSAGES) + moreNotices;
  // A warning that a finding rests on must not be displaced by the problems of unrelated files.
  const rank = (notice: RenderProblem): number => (isWarning(notice) ? 0 : notice.mayRead ? 1 : 2);
  const ownFirst = warnings.toSorted((a, b) => rank(a) - rank(b));
  return {
    ...summary,
    ...(latencyMs > 0 && { latencyMs }),
    ...(files.length > 0 && { files: files.slice(0, MAX_CHANGED) }),
    ...(findings.length > 0 && { findings: [...findings] }),
    ...(problems.length > 0 && { problems: problems.slice(0, MAX_MESSAGES).map(toMessage) }),
    ...(warnings.length > 0 && { warnings: ownFirst.slice(0, MAX_MESSAGES).map(toWarning) }),
    ...(more > 0 && { more }),
  };
}

function toMessage(problem: RenderProblem): AnswerMessage {
  const state = isWarning(problem) ? 'warning' : stateName(problem);
  return {
    dest: truncated(problem.dest, MAX_SUBJECT_LENGTH),
    state: state === 'up_to_date' ? 'failed' : state,
    reason: reportedReason(problem.reason),
    ...(problem.previousFile && { previousFile: problem.previousFile }),
  };
}

/** The problem of a file that the wait doesn't concern is only mentioned, without its steps. */
function toWarning(notice: RenderProblem): AnswerMessage {
  const { dest, reason } = toMessage(notice);
  const { code, message } = reason;
  return {
    dest,
    state: 'warning',
    reason: isWarning(notice) ? reason : { code, message },
    ...(notice.mayRead && { mayRead: true }),
  };
}
