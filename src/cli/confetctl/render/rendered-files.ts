import { relative } from 'node:path';
import { ConfetdError } from '../../../base/errors.js';
import type { Client } from '../../../client/client.js';
import type { Clock, Timer } from '../../../io/clock.js';
import type { RenderWaitResponse } from '../../../proto/generated/render.js';
import type { Json } from '../../output/go-json.js';
import { few, waited } from '../../progress.js';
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
  const awaited = progress.enabled ? new AwaitedFiles(client, clock) : undefined;
  progress.show((elapsedMs) => {
    const files = few((awaited?.dests ?? []).map(shownPath));
    const what = files === '' ? '' : `: ${files}`;
    return `waiting for revision ${revision} to be rendered for ${waited(elapsedMs)}${what}`;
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
    awaited?.close();
    progress.done();
  }
}

/** Whether a call failed because the server has no renderer. */
export function isWithoutRenderer(error: unknown): boolean {
  return error instanceof ConfetdError && error.code === 'unimplemented';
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

export function filesJson(files: readonly ChangedFile[]): Json {
  return files.map(({ dest, revision, latencyMs }) => ({ dest, revision, latency_ms: latencyMs ?? null }));
}

/** Shortens a path below this client's working directory to a relative one. */
export function shownPath(dest: string): string {
  const cwd = process.cwd();
  const path = relative(cwd, dest);
  return cwd === '/' || path === '' || path.startsWith('..') ? dest : path;
}

/** Shortens the paths in an error from the daemon as {@link shownPath} does. */
export function shownError(error: string): string {
  const cwd = process.cwd();
  return cwd === '/' ? error : error.replaceAll(`${cwd}/`, '');
}

export function milliseconds(ms: number): string {
  return `${ms.toFixed(1)} ms`;
}

/** Interval between two status requests, in milliseconds. */
const POLL_MS = 1_000;

/** Polls the daemon for the files that are still pending, to show them while a command waits. */
class AwaitedFiles {
  readonly #client: Pick<Client, 'renderStatus'>;
  readonly #clock: Clock;
  #timer: Timer | undefined;
  #closed = false;
  /** Pending files according to the last request; empty before the first one. */
  dests: readonly string[] = [];

  constructor(client: Pick<Client, 'renderStatus'>, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
    this.#askIn(POLL_MS / 2);
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }

  #askIn(delayMs: number): void {
    this.#timer = this.#clock.schedule(delayMs, () => void this.#ask());
  }

  async #ask(): Promise<void> {
    try {
      const { resources } = await this.#client.renderStatus();
      this.dests = resources.filter(({ state }) => state === 'pending').map(({ dest }) => dest);
    } catch {
      // The list is only displayed; errors are reported by the wait itself.
      this.dests = [];
    }
    if (!this.#closed) this.#askIn(POLL_MS);
  }
}
