import { problemOfFilesInPlace } from '../reconcile/index.ts';
import type { DaemonParts } from './parts.ts';

/** How often files that a command may not start with are looked at again. */
const REPEAT_MS = 5_000;

/**
 * Lets a supervised command start with the last good files if no keys have arrived after `timeoutMs`. Repeats until it may
 * start, or the keys arrive. `idle` resolves once nothing is being loaded or reconciled.
 */
export function scheduleKeysTimeout(parts: DaemonParts, timeoutMs: number, idle: () => Promise<void>): void {
  const { controller, expansion, feed, loader, log, reporter, stopping, timers } = parts;
  const isNeeded = (): boolean => !feed.loaded && !loader.isEmpty && !stopping.aborted;

  async function completeWithoutKeys(reported?: string): Promise<void> {
    if (!isNeeded()) return;
    await idle();
    const problem =
      loader.configuration === undefined
        ? "conf.d hasn't been loaded"
        : (loader.errorDelayingStart?.message ??
          (await problemOfFilesInPlace(controller, expansion.parents, parts)));
    if (!isNeeded()) return;
    const { source } = feed.state.fields;
    const cause = `no keys have arrived from the source (${source}) within --timeout`;
    if (problem === undefined) {
      log.warn({ source }, `${cause}: the supervised command starts with the last good files`);
      reporter.emit({ type: 'complete', revision: 0 });
      return;
    }
    if (problem !== reported)
      log.warn({ source }, `${cause}, and the supervised command waits for them: ${problem}`);
    timers.set('keys', REPEAT_MS, () => void completeWithoutKeys(problem));
  }

  timers.set('keys', timeoutMs, () => void completeWithoutKeys());
}
