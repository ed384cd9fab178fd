import { formatDuration, messageOf } from '../../../lib/index.js';
import type { GoJsonObject } from '../../../lib/text/index.js';
import type { RenderWaitResponse } from '../../../proto/generated/render.js';
import { outcomeOfChange, type Strictness } from '../../../success/index.js';
import { failure } from '../../exit-error.js';
import { formatMilliseconds } from '../../output/time.js';
import { describeUnread, enforceContract, type RequestedChange } from '../change.js';
import type { Invocation } from '../command.js';
import type { Report } from '../report.js';
import { storeConnection, suggest } from '../suggestions.js';
import { deliveredLines } from './hooks.js';
import { printProblems, problemJson } from './problems.js';
import { awaitRender, fileLines, filesJson } from './renderer.js';

/** Waits until the daemon has applied a change, prints the files that changed, and fails unless that is a success. */
export async function waitForRender(
  invocation: Invocation,
  report: Report,
  change: RequestedChange,
  timeoutMs: number,
  strictness: Strictness,
): Promise<void> {
  const { revision } = change;
  const client = await invocation.client();
  const response = await awaitRender(invocation, client, revision, timeoutMs, change).catch(
    (error: unknown) => {
      const again = suggest(storeConnection(invocation), 'wait', `${revision}`);
      throw failure(`the wait has ended without a result: ${messageOf(error)}\nTo wait again, run: ${again}`);
    },
  );
  const status = suggest(storeConnection(invocation), 'status');
  const unread = describeUnread(change, response, 'on this host');
  const { findings, problems, warnings } = outcomeOfChange(response);
  await report(formatText(response), formatJson(response));
  await printProblems(invocation, problems, warnings);
  if (unread !== undefined) await invocation.deps.stderr(`warning: ${unread}\n`);
  if (response.moreNotices > 0)
    await invocation.deps.stderr(`warning: and ${response.moreNotices} more: see ${status}\n`);
  if (response.timedOut) {
    const within = `within ${formatDuration(timeoutMs)}`;
    throw failure(`it was not rendered ${within}: see ${status}`);
  }
  enforceContract(
    unread === undefined ? findings : [...findings, 'unread'],
    strictness,
    // The status doesn't show the health of servers.
    (clause, finding) =>
      finding === 'unhealthy'
        ? clause
        : `${clause}: ${finding === 'unread' ? 'check the name of the key' : `see ${status}`}`,
  );
}

function formatText({ files, hooks, problems, timedOut, latencyMs, unread }: RenderWaitResponse): string {
  if (files.length + hooks.length > 0) return fileLines(files) + deliveredLines(hooks);
  if (problems.length > 0 || timedOut) return '';
  return `no file changed${unread ? '' : ': the contents are the same'}  ${formatMilliseconds(latencyMs)}\n`;
}

function formatJson({
  files,
  hooks,
  problems,
  notices,
  timedOut,
  latencyMs,
  unread,
  unreadKeys,
}: RenderWaitResponse): GoJsonObject {
  return {
    files: filesJson(files),
    hooks: hooks.length === 0 ? undefined : hooks,
    latency_ms: latencyMs,
    timed_out: timedOut,
    unread,
    unread_keys: unreadKeys,
    errors: problems.map(problemJson),
    warnings: notices.map(problemJson),
  };
}
