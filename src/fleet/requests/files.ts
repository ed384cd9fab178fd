import { type Clock, sleep, withTimeout } from '../../lib/io/index.ts';
import type { HookFiles } from '../../render/hooks/index.ts';
import { encodeReads } from './records.ts';
import type { ProgressHandler } from './responder.ts';

/** How often a host asks its files again. A verdict that takes longer means that they are being applied. */
const POLL_MS = 500;

/**
 * Answers once this host's files have a change, for a hook that waits for all hosts. Unlike a wait, it ignores hooks,
 * which would wait for each other, and it goes on after a failure or a pause, so that nobody has to ask again.
 */
export function filesHandler(files: Pick<HookFiles, 'verdict'>, clock: Clock): ProgressHandler<'files'> {
  return async ({ revision, change, isUnread }, _revision, signal, progress) => {
    let wasStuck = false;
    while (!signal.aborted) {
      const revisions = { from: change?.since ?? revision, to: revision };
      const verdict = files.verdict(change?.keys, revisions, { leavesUnread: !isUnread });
      const early = await withTimeout(clock, POLL_MS, verdict);
      const isStuck = early?.is === 'rejected';
      if (isStuck !== wasStuck && early?.is !== 'applied') await progress({ state: 'pending', isStuck });
      wasStuck = isStuck;
      const result = await verdict;
      if (result.is === 'applied')
        return { state: 'applied', ...(change && result.reads && encodeReads(change.keys, result.reads)) };
      await sleep(clock, POLL_MS, signal);
    }
    return undefined;
  };
}
