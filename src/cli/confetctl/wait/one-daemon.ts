// Waits for one daemon through its own API, which needs no permission for requests in the store.

import { problemOf } from '../../../fleet/index.ts';
import { verdictOf } from '../../../grading/index.ts';
import { formatDuration, messageOf } from '../../../lib/index.ts';
import { sleep } from '../../../lib/io/index.ts';
import { printableLine } from '../../../lib/text/index.ts';
import type {
  HookStatus,
  RenderStatusRequest,
  RenderStatusResponse,
  RenderWaitResponse,
} from '../../../proto/generated/render.ts';
import { stateName } from '../../../proto/index.ts';
import { failure } from '../../exit-error.ts';
import { abbreviateList } from '../../progress.ts';
import { deliveredLines } from '../files/hooks.ts';
import { shortenPath } from '../files/paths.ts';
import { awaitRender, callRenderer, fileLines } from '../files/renderer.ts';
import type { Invocation } from '../invocation/command.ts';
import {
  type ConnectionContext,
  daemonConnection,
  storeConnection,
  suggest,
} from '../invocation/suggestions.ts';
import type { RepeatedWait } from './again.ts';
import { type RequestedChange, waitRequestOf } from './change.ts';
import { CLAUSES } from './judge.ts';
import { type Checkout, describeOtherConfiguration } from './other-configuration.ts';
import { type Answer, describeAnswer, type WaitResult } from './report.ts';

/** How often the daemon is asked whether it has the configuration of --confdir. */
const POLL_MS = 500;

/** Waits for the files and hooks that read a change. `name` is that of the daemon's host. */
export async function awaitChange(
  invocation: Invocation,
  name: string,
  change: RequestedChange,
  timeoutMs: number,
): Promise<WaitResult> {
  const { revision } = change;
  const daemon = storeConnection(invocation);
  const response = await awaitRender(invocation, await invocation.client(), revision, timeoutMs, {
    ...waitRequestOf(change),
    skipsHooks: change.skipsHooks === true,
    awaitsServers: change.strict === true,
  }).catch((error: unknown) => {
    const again = suggest(daemon, 'wait', `${revision}`, '--local');
    throw failure(`the wait has ended without a result: ${messageOf(error)}\nTo wait again, run: ${again}`);
  });
  const { unread } = response;
  const late = `it was not rendered within ${formatDuration(timeoutMs)}`;
  const unchanged = unread ? 'no file changed' : 'no file changed: the contents are the same';
  return { ...describe({ name, daemon }, answerOf(response, unread), late, unchanged), revision, change };
}

type Target = Pick<RepeatedWait, 'revision' | 'strict'> & {
  readonly digest?: string;
  readonly checkout?: Checkout | undefined;
};

/** Waits for all files and hooks. Fails if the daemon can't confirm the newest revision, even if another one is wanted. */
export async function awaitRevision(
  invocation: Invocation,
  { revision: wanted, digest, strict = false, checkout }: Target,
  timeoutMs: number,
): Promise<WaitResult> {
  const { clock } = invocation.deps;
  const client = await invocation.client();
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const remainingMs = () => deadlineMs - clock.monotonicMs();
  const readStatus = (request: RenderStatusRequest = {}) => client.renderStatus(request, remainingMs());

  // The wait covers only a configuration that was loaded before it.
  let loaded = await callRenderer(readStatus({ brief: true }));
  while (digest !== undefined && loaded.configDigest !== digest && remainingMs() > 0) {
    await sleep(clock, Math.min(POLL_MS, remainingMs()));
    loaded = await readStatus({ brief: true });
  }
  const newest = await client.renderRefresh(remainingMs());
  const revision = wanted ?? newest.revision;
  const request = { includesEarlier: true, digest, listsSince: newest.beganAt, awaitsServers: strict };
  const response = await awaitRender(invocation, client, revision, remainingMs(), request);

  // The status only supplies words for the report.
  const status = await readStatus();
  const late =
    response.otherDigest === undefined
      ? timeoutMessage(revision, status, timeoutMs)
      : `the host has the configuration ${response.otherDigest}, not ${digest}: ${describeOtherConfiguration({ ...status, files: status.resources }, checkout)}`;
  const unchanged =
    status.resources.length === 0 && status.hooks.length > 0
      ? `all hooks are up to date at revision ${revision}${status.hooks.some(isOptionalAndBehind) ? ', except optional ones' : ''}`
      : `no file changed: all match the keys of revision ${revision}`;
  const daemon = daemonConnection(invocation, invocation.globals.endpoints.join(), status);
  const result = describe({ name: status.host, daemon }, answerOf(response), late, unchanged);
  const heading = status.host && `host ${printableLine(status.host)}\n`;
  const whyFailed = response.otherDigest === undefined ? result.whyFailed : () => late;
  return { ...result, whyFailed, revision, text: heading + result.text };
}

function isOptionalAndBehind({ status }: Pick<HookStatus, 'status'>): boolean {
  return status?.reason?.isOptional === true;
}

function answerOf(response: RenderWaitResponse, isUnread = false): Answer {
  const { files, hooks, latencyMs, problems, notices, moreNotices, unreadKeys, nearMisses } = response;
  return {
    ...verdictOf(response),
    ...(isUnread && { unread: true }),
    unreadKeys,
    nearMisses,
    possibleReads: response.possibleReads,
    isAllExcluded: response.isAllExcluded,
    files,
    hooks,
    latencyMs,
    problems: problems.map((one) => problemOf(one.subject, one)),
    warnings: notices.map((one) => problemOf(one.subject, one)),
    more: moreNotices,
  };
}

/** `late` says what is missing if the time is up. `unchanged` is the line for a success that has changed nothing. */
function describe(
  { name, daemon }: { readonly name: string; readonly daemon: ConnectionContext },
  answer: Answer,
  late: string,
  unchanged: string,
): Omit<WaitResult, 'revision'> {
  const { state, files = [], hooks = [], problems = [] } = answer;
  const isLate = state === 'pending';
  const isApplied = state === 'up_to_date' && problems.length === 0;
  return {
    daemon,
    hosts: [{ name, ...(isLate ? { state, message: late, answer } : describeAnswer(answer)) }],
    text: fileLines(files) + deliveredLines(hooks) || (isApplied ? `${unchanged}\n` : ''),
    whyFailed: () => `${isLate ? late : CLAUSES.failed}: see ${suggest(daemon, 'status')}`,
  };
}

function timeoutMessage(
  revision: number,
  { resources, hooks, sourceRevision }: RenderStatusResponse,
  timeoutMs: number,
): string {
  const pending = [...resources, ...hooks.map(({ name, status }) => ({ dest: name, status }))]
    .filter(({ status }) => stateName(status) === 'pending' && !isOptionalAndBehind({ status }))
    .map(({ dest }) => shortenPath(dest));
  const files = pending.length === 0 ? '' : `, still pending: ${abbreviateList(pending)}`;
  // The revision is 0 on a host that has only hooks, which read the keys by themselves.
  const keys =
    sourceRevision > 0 && sourceRevision < revision
      ? `, the renderer has the keys of revision ${sourceRevision}`
      : '';
  return `revision ${revision} was not rendered within ${formatDuration(timeoutMs)}${keys}${files}`;
}
