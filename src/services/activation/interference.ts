import type { Driver } from '../drivers/driver.ts';
import type { ServiceObserver } from '../observation/observer.ts';
import type { TrackedService } from '../observation/state.ts';
import type { ProcessInfo } from '../os/operating-system.ts';
import { appearsStopped } from '../plan/decide.ts';
import type { ProcessLookup } from '../process/find.ts';
import { findUnit } from '../process/systemd.ts';
import { isInTransition } from '../process/transition.ts';
import { processKey } from '../process/tree.ts';
import type { ServiceResult } from '../types.ts';

/** How often an attempt is repeated because the main process was replaced. After that, the files are the likelier cause. */
const MAX_REPETITIONS = 4;

interface InterferenceDeps extends TrackedService {
  readonly driver: Driver;
  readonly observer: ServiceObserver;
  /** The service as it was found at the beginning of the activation. */
  readonly lookup: ProcessLookup;
  /** Waits for the end of a transition, with a bound, and finds the service again. */
  readonly settle: () => Promise<ProcessLookup>;
}

/** Recognizes somebody else's stop, start or upgrade of a service during one activation. */
export class Interference {
  readonly #deps: InterferenceDeps;
  #repetitions = 0;

  constructor(deps: InterferenceDeps) {
    this.#deps = deps;
  }

  /**
   * Returns the service as it is now, if somebody else has stopped or replaced `target`, so that `result` says nothing about
   * the files. Returns undefined if the result stands, as it does after a crash.
   */
  async findSuccessor(
    target: ProcessInfo | undefined,
    result: ServiceResult,
  ): Promise<ProcessLookup | undefined> {
    const { spec, os, driver, observer, state, lookup, settle, signal } = this.#deps;
    if (target === undefined || signal.aborted || this.#repetitions >= MAX_REPETITIONS) return undefined;
    // A process that is younger than the target has read the files. An older one returns when an upgrade is abandoned.
    if (result.status !== 'rejected' && (state.lastMain ?? target).started >= target.started)
      return undefined;
    const now = await settle();
    if (now.state === 'running' && (processKey(now.main) === processKey(target) || observer.isCrashLooping))
      return undefined;
    const hasUnit = (await findUnit(spec, os, signal)) !== undefined;
    // Without systemd, the exit of most services may be their answer to the files.
    const isUnrelated = !result.notified || driver.survivesReloads === true;
    const isOthersDoing = {
      running: hasUnit || isUnrelated,
      stopped:
        observer.sawStopping(target) ||
        (hasUnit && state.lacksMainPid !== true) ||
        (isUnrelated && lookup.state === 'running' && lookup.hasPidFile),
      // A start with the new files shows whether they are at fault. Where a change makes no start, the rollback has to.
      crashed: !hasUnit && isUnrelated && spec.healthyForMs === 0 && !appearsStopped(now),
      unknown: isInTransition(now),
      oneshot: false,
    }[now.state];
    if (!isOthersDoing) return undefined;
    this.#repetitions++;
    state.hasCrashed = false;
    return now;
  }
}
