import { formatDuration } from '../../../lib/index.js';
import type { GoJsonObject } from '../../../lib/text/index.js';
import type { RenderWaitResponse } from '../../../proto/generated/render.js';
import { failure } from '../../exit-error.js';
import { formatMilliseconds } from '../../output/time.js';
import type { Invocation } from '../command.js';
import type { Report } from '../report.js';
import { ifImplemented } from '../request.js';
import { deliveredLines } from './hooks.js';
import { abridged, printProblems, problemJson } from './problems.js';
import { awaitRender, fileLines, filesJson } from './renderer.js';

/** Waits until the daemon has rendered a revision, and prints the files that changed. */
export async function waitForRender(
  invocation: Invocation,
  report: Report,
  key: Buffer,
  revision: number,
  timeoutMs: number,
): Promise<void> {
  const response = await ifImplemented(
    awaitRender(invocation, revision, timeoutMs, key),
    STORED_WITHOUT_RENDERER,
  );
  await report(formatText(response, key.toString('utf8')), formatJson(response));
  // The notices may concern other keys, so they don't fail the command.
  await printProblems(invocation, response.problems, response.notices.map(abridged));
  if (response.moreNotices > 0)
    await invocation.deps.stderr(`warning: and ${response.moreNotices} more: see confetctl render status\n`);
  if (response.timedOut) {
    const within = `within ${formatDuration(timeoutMs)}`;
    throw failure(`revision ${revision} was not rendered ${within}: see confetctl render status`);
  }
  if (response.problems.length > 0)
    throw failure(`revision ${revision} is stored, but there are errors: see confetctl render status`);
}

const STORED_WITHOUT_RENDERER =
  'the change is stored, but this server renders no files: --wait --fleet waits for the hosts that do, as soon as `confetctl fleet status` lists them';

function formatText(
  { files, hooks, problems, timedOut, latencyMs }: RenderWaitResponse,
  key: string,
): string {
  if (files.length + hooks.length > 0) return fileLines(files) + deliveredLines(hooks);
  if (problems.length > 0 || timedOut) return '';
  return `no file changed: none depends on ${key || 'these keys'}, or their contents are the same  ${formatMilliseconds(latencyMs)}\n`;
}

function formatJson({
  files,
  hooks,
  problems,
  notices,
  timedOut,
  latencyMs,
}: RenderWaitResponse): GoJsonObject {
  return {
    files: filesJson(files),
    hooks: hooks.length === 0 ? undefined : hooks,
    latency_ms: latencyMs,
    timed_out: timedOut,
    errors: problems.map(problemJson),
    warnings: notices.map(problemJson),
  };
}
