import type { RequestedRenderer } from '../../src/fleet/requests/wait.js';
import type { Renderer } from '../../src/render/daemon.js';
import { judgeChange, judgeRevision } from '../../src/render/status/index.js';

/** The `wait` of a session, for files that have no session. */
export function judgedWait(renderer: () => Renderer): RequestedRenderer['wait'] {
  return async (revision, timeoutMs, options) => {
    const waited = await renderer().wait(revision, timeoutMs, options);
    return options.includesEarlier ? judgeRevision(waited) : judgeChange(waited);
  };
}
