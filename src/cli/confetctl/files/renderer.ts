import { relative } from 'node:path';
import type { Client } from '../../../client/index.js';
import type { Clock } from '../../../lib/io/index.js';
import { sleep } from '../../../lib/io/index.js';
import type { GoJson } from '../../../lib/text/index.js';
import type { RenderWaitResponse } from '../../../proto/generated/render.js';
import { abbreviateList, formatElapsed } from '../../progress.js';
import type { Invocation } from '../command.js';

/** Longest wait that a single call may request from the daemon, in milliseconds. */
const MAX_CALL_MS = 600_000;
/** Tolerance for clock differences when deciding whether the daemon returned early. */
const EARLY_MS = 5_000;

export const ANY_KEY = Buffer.alloc(0);

/** A file that changed during the wait. */
export interface ChangedFile {
  readonly dest: string;
  readonly revision: number;
  /** Time from the revision's commit until the file was installed; undefined if another revision caused the change. */
  readonly latencyMs: number | undefined;
}

/**
 * Waits, for at most `timeoutMs`, until the daemon's renderer has processed everything up to a revision, and shows
 * progress on a terminal. Fails with `unimplemented` if the server has no renderer.
 */
export async function awaitRender(
  invocation: Invocation,
  revision: number,
  timeoutMs: number,
  key: Buffer = ANY_KEY,
): Promise<RenderWaitResponse> {
  const { clock } = invocation.ports;
  const client = await invocation.client();
  const progress = invocation.progress();
  const done = new AbortController();
  let pending: readonly string[] = [];
  if (progress.enabled)
    void pollPending(client, clock, done.signal, (dests) => {
      pending = dests;
    });
  progress.show((elapsedMs) => {
    const files = abbreviateList(pending.map(shownPath));
    const what = files === '' ? '' : `: ${files}`;
    return `waiting for revision ${revision} to be rendered for ${formatElapsed(elapsedMs)}${what}`;
  });
  const untilMs = clock.monotonicMs() + timeoutMs;
  try {
    for (;;) {
      const leftMs = Math.max(1, Math.round(untilMs - clock.monotonicMs()));
      const askedMs = Math.min(leftMs, MAX_CALL_MS);
      const response = await client.renderWait(revision, askedMs, key);
      // A daemon that is shutting down returns early; retrying immediately would be a busy loop.
      const gaveUp = untilMs - clock.monotonicMs() > leftMs - askedMs + EARLY_MS;
      if (!response.timedOut || leftMs <= MAX_CALL_MS || gaveUp) return response;
    }
  } finally {
    done.abort();
    progress.done();
  }
}

/** Formats the files, such as `out/nginx.conf  rev 7  1.7 ms`. */
export function fileLines(files: readonly ChangedFile[]): string {
  const names = files.map(({ dest }) => shownPath(dest));
  const width = Math.max(...names.map(({ length }) => length));
  const line = ({ revision, latencyMs }: ChangedFile, at: number): string => {
    const latency = latencyMs === undefined ? '' : `  ${milliseconds(latencyMs)}`;
    return `${(names[at] ?? '').padEnd(width)}  rev ${revision}${latency}\n`;
  };
  return files.map(line).join('');
}

export function filesJson(files: readonly ChangedFile[]): GoJson {
  return files.map(({ dest, revision, latencyMs }) => ({ dest, revision, latency_ms: latencyMs ?? null }));
}

/** Shortens a path below this client's working directory to a relative one. */
export function shownPath(dest: string): string {
  const cwd = process.cwd();
  const path = relative(cwd, dest);
  return cwd === '/' || path === '' || path.startsWith('..') ? dest : path;
}

/**
 * Shortens the paths in an error from the daemon as {@link shownPath} does. The working directory may also occur in the
 * middle of a path, as in that of a backup, so it is removed only at the start of a word.
 */
export function shownError(error: string): string {
  const prefix = `${process.cwd()}/`;
  if (prefix === '//') return error;
  return error.replaceAll(prefix, (_, at: number) => {
    const startsWord = at === 0 || /[\s"'`(]/.test(error.charAt(at - 1));
    const hasName = /[^\s"'`)/:,]/.test(error.charAt(at + prefix.length));
    return startsWord && hasName ? '' : prefix;
  });
}

export function milliseconds(ms: number): string {
  return `${ms.toFixed(1)} ms`;
}

/** Interval between two status requests, in milliseconds. */
const POLL_MS = 1_000;

/** Polls the daemon for the files that are still pending, to show them while a command waits. */
async function pollPending(
  client: Client,
  clock: Clock,
  until: AbortSignal,
  found: (dests: readonly string[]) => void,
): Promise<void> {
  await sleep(clock, POLL_MS / 2, until);
  while (!until.aborted) {
    // The list is only displayed; errors are reported by the wait itself.
    const { resources } = await client.renderStatus().catch(() => ({ resources: [] }));
    found(resources.filter(({ state }) => state === 'pending').map(({ dest }) => dest));
    await sleep(clock, POLL_MS, until);
  }
}
