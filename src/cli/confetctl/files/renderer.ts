import type { Client } from '../../../client/index.ts';
import { verdictOf } from '../../../grading/index.ts';
import { codeOf, defer } from '../../../lib/index.ts';
import { type Clock, sleep } from '../../../lib/io/index.ts';
import { groupEqualFiles } from '../../../lib/text/index.ts';
import type { RenderedFile, RenderWaitRequest, RenderWaitResponse } from '../../../proto/generated/render.ts';
import { stateName } from '../../../proto/index.ts';
import { NoRendererError } from '../../exit-error.ts';
import { formatMilliseconds } from '../../output/time.ts';
import { abbreviateList, formatElapsed } from '../../progress.ts';
import { maxDisplayWidth, padToWidth } from '../../width.ts';
import type { Invocation } from '../invocation/command.ts';
import { shortenPath } from './paths.ts';

/** Longest wait that a single call may request from the daemon, in milliseconds. */
const MAX_CALL_MS = 600_000;
/** Tolerance for clock differences when deciding whether the daemon returned early. */
const EARLY_RETURN_TOLERANCE_MS = 5_000;

/** Awaits a call to the renderer, and explains the error if the server has no renderer. */
export function callRenderer<T>(call: Promise<T>): Promise<T> {
  return call.catch((error: unknown) => {
    throw codeOf(error) === 'unimplemented' ? new NoRendererError() : error;
  });
}

/**
 * Waits, for at most `timeoutMs`, until the daemon's renderer has processed everything up to a revision, and shows
 * progress on a terminal.
 * @throws `unimplemented` if the server has no renderer.
 */
export async function awaitRender(
  invocation: Invocation,
  client: Client,
  revision: number,
  timeoutMs: number,
  request: Partial<Omit<RenderWaitRequest, 'revision' | 'timeoutMs'>>,
): Promise<RenderWaitResponse> {
  const { clock } = invocation.deps;
  const progress = invocation.progress();
  const done = new AbortController();
  let pending: readonly string[] = [];
  if (progress.enabled)
    void pollPending(client, clock, done.signal, (dests) => {
      pending = dests;
    });
  progress.show((elapsedMs) => {
    const files = abbreviateList(pending.map(shortenPath));
    const suffix = files === '' ? '' : `: ${files}`;
    return `waiting for revision ${revision} to be rendered for ${formatElapsed(elapsedMs)}${suffix}`;
  });
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  using _progress = defer(() => progress.done());
  using _requests = defer(() => done.abort());
  for (;;) {
    const remainingMs = Math.max(1, Math.round(deadlineMs - clock.monotonicMs()));
    const requestedMs = Math.min(remainingMs, MAX_CALL_MS);
    const response = await client.renderWait(revision, requestedMs, request);
    // If the daemon returns early, retrying would be a busy loop.
    const returnedEarly =
      deadlineMs - clock.monotonicMs() > remainingMs - requestedMs + EARLY_RETURN_TOLERANCE_MS;
    const { state, findings } = verdictOf(response);
    const isPending = state === 'pending' || findings.includes('unhealthy');
    if (!isPending || remainingMs <= MAX_CALL_MS || returnedEarly) return response;
  }
}

/** Formats the files, such as `out/nginx.conf  rev 7  1.7 ms`. Equal files share a line, with the longest latency. */
export function fileLines(all: readonly RenderedFile[]): string {
  const groups = groupEqualFiles(all, (file) => ({ ...file, dest: undefined, latencyMs: undefined }));
  const names = groups.map((equal) => abbreviateList(equal.map(({ dest }) => shortenPath(dest))));
  const files = groups.map((equal) =>
    equal.reduce((a, b) => ((b.latencyMs ?? 0) > (a.latencyMs ?? 0) ? b : a)),
  );
  const width = maxDisplayWidth(names);
  const line = ({ revision, latencyMs, activation, removed }: RenderedFile, index: number): string => {
    const latency = latencyMs === undefined ? '' : `  ${formatMilliseconds(latencyMs)}`;
    const effect = removed ? 'removed' : activation;
    return `${padToWidth(names[index] ?? '', width)}  rev ${revision}${latency}${effect ? `  ${effect}` : ''}\n`;
  };
  return files.map(line).join('');
}

/** Interval between two status requests, in milliseconds. */
const POLL_INTERVAL_MS = 1_000;

/** Polls the daemon for the files that are still pending, to show them while a command waits. */
async function pollPending(
  client: Client,
  clock: Clock,
  signal: AbortSignal,
  onPending: (dests: readonly string[]) => void,
): Promise<void> {
  await sleep(clock, POLL_INTERVAL_MS / 2, signal);
  while (!signal.aborted) {
    // The list is only displayed; errors are reported by the wait itself.
    const { resources } = await client.renderStatus({ brief: true }).catch(() => ({ resources: [] }));
    onPending(resources.filter(({ status }) => stateName(status) === 'pending').map(({ dest }) => dest));
    await sleep(clock, POLL_INTERVAL_MS, signal);
  }
}
