import { flag } from '../../../lib/flags/index.js';
import { formatDuration } from '../../../lib/index.js';
import { type GoJsonObject, plural } from '../../../lib/text/index.js';
import type {
  RenderProblem,
  RenderStatusResponse,
  RenderWaitResponse,
} from '../../../proto/generated/render.js';
import { stateName } from '../../../proto/index.js';
import { type Finding, outcomeOfRevision } from '../../../success/index.js';
import { failure } from '../../exit-error.js';
import { textOrJson } from '../../output/printer.js';
import { abbreviateList } from '../../progress.js';
import { revisionArgument } from '../arguments.js';
import { enforceContract } from '../change.js';
import { badArguments, command, type Invocation } from '../command.js';
import { LOCAL_FLAG } from '../scope.js';
import { type Connection, suggest } from '../suggestions.js';
import { showEndpoints } from './endpoints.js';
import { shortenPath } from './paths.js';
import { printProblems, problemJson } from './problems.js';
import { awaitRender, type ChangedFile, fileLines, filesJson } from './renderer.js';

export const renderWait = command({
  synopsis: '[REVISION] [--timeout 30s] [--strict]',
  description:
    'Use this command after a change that was made without --wait, or after editing a template. REVISION defaults to the newest revision. confetd first refreshes its polled inputs, such as DNS or the output of a command backend.\n\n' +
    'The output lists the files that REVISION has changed, and the files that earlier revisions changed during the wait. The exit code is 1 if a file or hook has failed, is blocked or is paused, if a resource or a template has an error, or if the timeout passes.',
  examples: [['confetctl wait --strict', 'succeed only if all files are up to date, without warnings']],
  flags: {
    local: LOCAL_FLAG,
    timeout: flag.seconds('maximum time to wait', 30),
    strict: flag.boolean(
      'also fail if a file has a warning, such as that its service is stopped, or if a follower’s list is stale',
    ),
  },
  async run(invocation, { timeout, strict }) {
    const requested = revisionArgument(invocation, 'wait');
    if (timeout < 0) throw badArguments('--timeout must not be negative');
    const isJson = textOrJson(invocation.globals['write-out'], false, true);
    await showEndpoints(invocation, async (client, before, connection) => {
      const { clock } = invocation.deps;
      const deadlineMs = clock.monotonicMs() + timeout;
      const newest = await client.renderRefresh(timeout);
      const revision = requested ?? newest;
      const remainingMs = deadlineMs - clock.monotonicMs();
      const response = await awaitRender(invocation, client, revision, remainingMs);
      const result = summarize(revision, response, before, await client.renderStatus());
      return {
        output: isJson ? formatJson(result) : formatText(result, before),
        check: () => requireSuccess(invocation, connection, result, timeout, strict),
      };
    });
  },
});

async function requireSuccess(
  invocation: Invocation,
  connection: Connection,
  result: WaitResult,
  timeout: number,
  strict: boolean,
): Promise<void> {
  const { revision } = result;
  await printProblems(invocation, result.errors, result.warnings, connection);
  if (result.timedOut)
    throw failure(`${timeoutMessage(result, timeout)}: see ${suggest(connection, 'status')}`);
  if (result.errors.length > 0) {
    if (result.failedCount === 0 && result.failedHooks > 0)
      throw failure(`${plural(result.failedHooks, 'hook')} failed`);
    if (result.failedCount === 0) throw failure('conf.d or a template has errors');
    throw failure(`${plural(result.failedCount, 'file')} could not be brought to revision ${revision}`);
  }
  enforceContract(
    result.findings,
    { strict },
    (clause) => `revision ${revision} was rendered, but ${clause}`,
  );
}

interface WaitResult {
  readonly revision: number;
  readonly files: readonly ChangedFile[];
  readonly latencyMs: number;
  readonly timedOut: boolean;
  /** The problems of files that lack the revision, and the errors of conf.d and templates. */
  readonly errors: readonly RenderProblem[];
  readonly warnings: readonly RenderProblem[];
  readonly findings: readonly Finding[];
  /** Number of files among `errors`. */
  readonly failedCount: number;
  readonly failedHooks: number;
  /** Files that are still being processed. */
  readonly pending: readonly string[];
  /** The newest revision that the renderer has received. */
  readonly sourceRevision: number;
}

/**
 * Summarizes what this revision changed, what earlier revisions changed during the wait, and the files that had already
 * failed.
 */
function summarize(
  revision: number,
  response: RenderWaitResponse,
  before: RenderStatusResponse,
  after: RenderStatusResponse,
): WaitResult {
  const { files, latencyMs, timedOut } = response;
  const changedByRevision = new Set(files.map(({ dest }) => dest));
  const swappedAt = new Map(before.resources.map((resource) => [resource.dest, resource.swappedAt]));
  const others = after.resources.filter(
    (resource) =>
      !changedByRevision.has(resource.dest) &&
      stateName(resource.status) !== 'failed' &&
      resource.swappedAt > (swappedAt.get(resource.dest) ?? 0),
  );
  const { problems, warnings, findings } = outcomeOfRevision(revision, response, after);
  const failedHooks = problems.filter(({ dest }) => after.hooks.some(({ name }) => name === dest)).length;
  return {
    revision,
    files: [
      ...files,
      ...others.map(({ dest, status }) => ({
        dest,
        revision: status?.appliedRevision ?? 0,
        latencyMs: undefined,
      })),
    ],
    latencyMs,
    timedOut,
    failedCount: problems.filter(({ dest }) => dest !== '').length - failedHooks,
    failedHooks,
    errors: problems,
    warnings,
    findings,
    pending: [...after.resources, ...after.hooks.map(({ name, status }) => ({ dest: name, status }))]
      .filter(({ status }) => stateName(status) === 'pending')
      .map(({ dest }) => dest),
    sourceRevision: after.sourceRevision,
  };
}

function timeoutMessage({ revision, pending, sourceRevision }: WaitResult, timeoutMs: number): string {
  const files = pending.length === 0 ? '' : `, still pending: ${abbreviateList(pending.map(shortenPath))}`;
  // The revision is 0 on a host that has only hooks, which read the keys by themselves.
  const keys =
    sourceRevision > 0 && sourceRevision < revision
      ? `, the renderer has the keys of revision ${sourceRevision}`
      : '';
  return `revision ${revision} was not rendered within ${formatDuration(timeoutMs)}${keys}${files}`;
}

function formatText(
  { files, errors, timedOut, revision }: WaitResult,
  { resources, hooks }: RenderStatusResponse,
): string {
  if (files.length > 0) return fileLines(files);
  if (errors.length > 0 || timedOut) return '';
  return resources.length === 0 && hooks.length > 0
    ? `all hooks are up to date at revision ${revision}\n`
    : `no file changed: all match the keys of revision ${revision}\n`;
}

function formatJson({
  revision,
  files,
  latencyMs,
  timedOut,
  errors,
  warnings,
  pending,
}: WaitResult): GoJsonObject {
  return {
    revision,
    files: filesJson(files),
    latency_ms: latencyMs,
    timed_out: timedOut,
    errors: errors.map(problemJson),
    warnings: warnings.map(problemJson),
    pending,
  };
}
