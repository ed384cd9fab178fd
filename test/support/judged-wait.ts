import type { RequestedRenderer } from '../../src/fleet/requests/wait.ts';
import type { RenderWaitResponse } from '../../src/proto/generated/render.ts';
import type { Renderer } from '../../src/render/daemon.ts';
import { sumUp, type WaitOptions } from '../../src/render/status/index.ts';

/** The `wait` of a session, for files that have no session. */
export function judgedWait(renderer: () => Renderer): RequestedRenderer['wait'] {
  return async (revision, timeoutMs, options) =>
    sumUp(await renderer().wait(revision, timeoutMs, options), options);
}

/** Adds the verdict of a wait for one change. */
export function judgeChange(waited: RenderWaitResponse): RenderWaitResponse {
  return sumUp(waited, {});
}

/** Adds the verdict of a wait for all files. */
export function judgeRevision(
  waited: RenderWaitResponse,
  ofHost: Parameters<typeof sumUp>[2] = {},
  options: WaitOptions = {},
): RenderWaitResponse {
  return sumUp(waited, { ...options, includesEarlier: true }, ofHost);
}
