import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.ts';
import { processKey } from '../../process/tree.ts';
import type { ProofStrategy } from '../../proof/strategy.ts';
import type { ServiceSpec } from '../../types.ts';
import { prepareEarlyQuit } from './early-quit.ts';

/** After the master has loaded the files, the old workers need a moment to stop listening. */
const HANDOVER_MS = 1_000;
/** Lines of the log. The first group is the PID of the process that has written them. */
const ERROR = /^[\d/]+ [\d:]+ \[(?:emerg|crit|error)\] (\d+)#/gm;
const SPAWN_FAILURE =
  /^[\d/]+ [\d:]+ \[alert\] (\d+)#\d+: (?:no more than \d+ processes|.* failed while spawning)/gm;

/**
 * Adds what the master process shows to the proof by new `workers`. It blocks its signals until it has loaded the files
 * and started the workers, or has logged an error and given up. That line alone isn't enough: after one about a port
 * that is taken, nginx tries again. Its own errors have the level `emerg`, and those of its Lua module a lower one.
 *
 * Others may get text into the log, so an alert about spawning counts only if workers are missing. `expectedWorkers`
 * returns how many the files on disk ask for, or undefined if that is unknown, in which case the alert counts.
 * With `worker_processes auto` and no readable log, missing workers are noticed only if there is no new one at all.
 */
export function nginxStrategy(
  workers: ProofStrategy,
  spec: ServiceSpec,
  os: OperatingSystem,
  expectedWorkers: (main: ProcessInfo) => Promise<number | undefined>,
): ProofStrategy {
  const { processes, files, clock } = os;
  const { logFile = '' } = spec;
  const isLoading = async ({ pid }: ProcessInfo): Promise<boolean> =>
    (await processes.isBusy(pid)) || processes.defers(pid, 'SIGHUP');
  return {
    ...workers,

    async captureBaseline(before, signal, change) {
      const poll = await workers.captureBaseline(before, signal, change);
      if (before === undefined) return poll;
      const old = new Set((await processes.children(before.pid)).map(processKey));
      const quitOldWorkers = await prepareEarlyQuit(before, os, change?.workerCount);
      const logEnd = await files.size(logFile);
      const limitMs = clock.monotonicMs() + spec.reloadTimeoutMs;
      let loadingUntilMs = Number.NEGATIVE_INFINITY;
      // A worker that was just started has no title yet.
      const newChildren = async ({ pid }: ProcessInfo): Promise<readonly ProcessInfo[]> =>
        (await processes.children(pid)).filter((child) => !old.has(processKey(child)));
      let expected: Promise<number | undefined> | undefined;
      const lacksWorkers = async (main: ProcessInfo): Promise<boolean> => {
        expected ??= expectedWorkers(main);
        const count = (await expected) ?? Number.POSITIVE_INFINITY;
        const titles = await processes.commandLines((await newChildren(main)).map(({ pid }) => pid));
        return titles.filter((title) => !title.startsWith('nginx: cache ')).length < count;
      };
      const hasLogged = async ({ pid }: ProcessInfo, line: RegExp): Promise<boolean> => {
        const ownPid = (await processes.namespacePids(pid)).at(-1);
        return [...(await files.tail(logFile, logEnd)).matchAll(line)].some(
          ([, by]) => Number(by) === ownPid,
        );
      };
      return async (main, deadline) => {
        await quitOldWorkers();
        let result = await poll(main, deadline);
        const hasAlert = await hasLogged(main, SPAWN_FAILURE);
        if (result.state !== 'pending' && !hasAlert) return result;
        // Asked before the children are counted, because a master that is busy may start more of them.
        const isBusy = await isLoading(main);
        if (hasAlert && (await lacksWorkers(main))) {
          const reason = "it couldn't start all of its new workers";
          if (!isBusy) return { state: 'rejected', reason };
          result = { state: 'pending', reason, isInconclusive: false };
        }
        if (result.state !== 'pending') return result;
        if (isBusy) loadingUntilMs = Math.min(clock.monotonicMs() + HANDOVER_MS, limitMs);
        const [hasForked, hasFailed] = [(await newChildren(main)).length > 0, await hasLogged(main, ERROR)];
        if (!isBusy && !hasForked && hasFailed) return { state: 'rejected', reason: 'its reload failed' };
        // An old worker that hangs is no reason for a rollback. It keeps the files from being in effect.
        const isInconclusive = result.isInconclusive ?? (hasForked && !hasFailed);
        return {
          ...result,
          isInconclusive,
          isLoading: clock.monotonicMs() < loadingUntilMs,
          ...(isBusy && { limitedBy: 'reloadTimeout' }),
        };
      };
    },
  };
}
