// Waits for one daemon through its own API, which needs no permission for requests in the store.

import { formatDuration, messageOf } from '../../../lib/index.js';
import { sleep } from '../../../lib/io/index.js';
import { printableLine } from '../../../lib/text/index.js';
import type {
  RenderStatusRequest,
  RenderStatusResponse,
  RenderWaitResponse,
} from '../../../proto/generated/render.js';
import { stateName } from '../../../proto/index.js';
import {
  outcomeOfChange,
  outcomeOfRevision,
  type Strictness,
  summarizeWait,
  type WaitOutcome,
} from '../../../success/index.js';
import { failure } from '../../exit-error.js';
import { formatMilliseconds } from '../../output/time.js';
import { abbreviateList } from '../../progress.js';
import { describeUnread, type RequestedChange } from '../change.js';
import type { Invocation } from '../command.js';
import { deliveredLines } from '../files/hooks.js';
import { shortenPath } from '../files/paths.js';
import { occurrenceOf } from '../files/problems.js';
import { awaitRender, type ChangedFile, callRenderer, fileLines } from '../files/renderer.js';
import type { Report } from '../report.js';
import { type Connection, daemonConnection, storeConnection, suggest } from '../suggestions.js';
import { type Answer, describeAnswer, enforceFindings, printWait, type WaitResult } from './report.js';

/** How often the daemon is asked whether it has the configuration of --confdir. */
const POLL_MS = 500;

type DaemonResult = WaitResult & { readonly daemon: Connection };

/** Prints the result of {@link awaitChange} or {@link awaitRevision}, and fails unless that is a success. */
export async function judgeDaemon(
  invocation: Invocation,
  report: Report,
  result: DaemonResult,
  strictness: Strictness,
): Promise<void> {
  await printWait(invocation, report, result);
  const late = result.hosts.find(({ state }) => state === 'pending');
  if (late !== undefined) throw failure(`${late.message}: see ${suggest(result.daemon, 'status')}`);
  enforceFindings(result, strictness);
}

/** Waits for the files and hooks that read a change. `name` is that of the daemon's host. */
export async function awaitChange(
  invocation: Invocation,
  name: string,
  change: RequestedChange,
  timeoutMs: number,
): Promise<DaemonResult> {
  const { revision } = change;
  const daemon = storeConnection(invocation);
  const response = await awaitRender(
    invocation,
    await invocation.client(),
    revision,
    timeoutMs,
    change,
  ).catch((error: unknown) => {
    const again = suggest(daemon, 'wait', `${revision}`, '--local');
    throw failure(`the wait has ended without a result: ${messageOf(error)}\nTo wait again, run: ${again}`);
  });
  const { unread, timedOut, latencyMs } = response;
  const answer = { ...answerOf(response, outcomeOfChange(response)), ...(unread && { unread }) };
  const late = timedOut ? `it was not rendered within ${formatDuration(timeoutMs)}` : undefined;
  const unchanged = `no file changed${unread ? '' : ': the contents are the same'}  ${formatMilliseconds(latencyMs)}`;
  return {
    ...describe(name, answer, late, unchanged),
    revision,
    daemon,
    unread: describeUnread(change, response, 'on this host', response.notices),
  };
}

/** Waits for all files and hooks. Fails if the daemon can't confirm the newest revision, even if another one is wanted. */
export async function awaitRevision(
  invocation: Invocation,
  { revision: wanted, digest }: { readonly revision?: number; readonly digest?: string },
  timeoutMs: number,
): Promise<DaemonResult> {
  const { clock } = invocation.deps;
  const client = await invocation.client();
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const remainingMs = () => deadlineMs - clock.monotonicMs();
  const readStatus = (request: RenderStatusRequest = {}) => client.renderStatus(request, remainingMs());
  const hasOtherConfig = ({ configDigest }: RenderStatusResponse) =>
    digest !== undefined && configDigest !== digest;

  // The wait covers only a configuration that was loaded before it.
  let before = await callRenderer(readStatus());
  while (hasOtherConfig(before) && remainingMs() > 0) {
    await sleep(clock, Math.min(POLL_MS, remainingMs()));
    if (!hasOtherConfig(await readStatus({ brief: true }))) before = await readStatus();
  }
  const newest = await client.renderRefresh(remainingMs());
  const revision = wanted ?? newest;
  const response = await awaitRender(invocation, client, revision, remainingMs());
  const after = await readStatus();

  const answer = {
    ...answerOf(response, outcomeOfRevision(revision, response, after)),
    files: [...response.files, ...changedMeanwhile(response, before, after)],
    hooks: [],
  };
  const other = [after, before].find(hasOtherConfig);
  const late =
    (other && `the host has the configuration ${other.configDigest}, not ${digest}`) ??
    (response.timedOut ? timeoutMessage(revision, after, timeoutMs) : undefined);
  const unchanged =
    after.resources.length === 0 && after.hooks.length > 0
      ? `all hooks are up to date at revision ${revision}`
      : `no file changed: all match the keys of revision ${revision}`;
  const { hosts, text } = describe(after.host, answer, late, unchanged);
  const heading = after.host && `host ${printableLine(after.host)}\n`;
  const daemon = daemonConnection(invocation, invocation.globals.endpoints.join(), after);
  return { revision, hosts, text: heading + text, daemon };
}

function answerOf(
  { files, hooks, latencyMs, moreNotices }: RenderWaitResponse,
  outcome: WaitOutcome,
): Answer {
  const { problems, ...summary } = summarizeWait(outcome, files);
  return {
    ...summary,
    files,
    hooks,
    latencyMs,
    findings: [...outcome.findings],
    problems: problems.map((one) => ({ ...occurrenceOf(one.dest, one), previousFile: one.previousFile })),
    warnings: outcome.warnings.map((one) => occurrenceOf(one.dest, one)),
    more: moreNotices,
  };
}

/** `late` says what was missing when the time was up. `unchanged` is the line for a success that has changed nothing. */
function describe(name: string, answer: Answer, late: string | undefined, unchanged: string) {
  const { files = [], hooks = [], problems = [] } = answer;
  const host = late === undefined ? describeAnswer(answer) : { state: 'pending', message: late, answer };
  const isApplied = late === undefined && problems.length === 0;
  return {
    hosts: [{ name, ...host }],
    text: fileLines(files) + deliveredLines(hooks) || (isApplied ? `${unchanged}\n` : ''),
  };
}

/** The files that earlier revisions have changed during the wait. */
function changedMeanwhile(
  { files }: RenderWaitResponse,
  before: RenderStatusResponse,
  after: RenderStatusResponse,
): readonly ChangedFile[] {
  const listed = new Set(files.map(({ dest }) => dest));
  const earlier = new Map(before.resources.map(({ dest, swappedAt }) => [dest, swappedAt]));
  return after.resources
    .filter(({ dest, swappedAt }) => !listed.has(dest) && swappedAt > (earlier.get(dest) ?? 0))
    .filter(({ status }) => stateName(status) !== 'failed')
    .map(({ dest, status }) => ({ dest, revision: status?.appliedRevision ?? 0 }));
}

function timeoutMessage(
  revision: number,
  { resources, hooks, sourceRevision }: RenderStatusResponse,
  timeoutMs: number,
): string {
  const pending = [...resources, ...hooks.map(({ name, status }) => ({ dest: name, status }))]
    .filter(({ status }) => stateName(status) === 'pending')
    .map(({ dest }) => shortenPath(dest));
  const files = pending.length === 0 ? '' : `, still pending: ${abbreviateList(pending)}`;
  // The revision is 0 on a host that has only hooks, which read the keys by themselves.
  const keys =
    sourceRevision > 0 && sourceRevision < revision
      ? `, the renderer has the keys of revision ${sourceRevision}`
      : '';
  return `revision ${revision} was not rendered within ${formatDuration(timeoutMs)}${keys}${files}`;
}
