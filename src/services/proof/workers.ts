import { plural } from '../../lib/text/index.ts';
import { isShortage } from '../os/errors.ts';
import type { ListeningSocket, OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import { unlessDenied } from '../process/holders.ts';
import { processKey } from '../process/tree.ts';
import { describeObservationError } from './prove.ts';
import type { ProofStrategy } from './strategy.ts';

/** Verifies the reload of a service that replaces its workers when it loads a new configuration. */
export function workersStrategy(title: string, os: OperatingSystem): ProofStrategy {
  const pattern = new RegExp(title);
  const listWorkers = async (main: ProcessInfo): Promise<readonly ProcessInfo[]> => {
    const children = await os.processes.children(main.pid);
    const titles = await os.processes.commandLines(children.map(({ pid }) => pid));
    return children.filter((_child, index) => pattern.test(titles[index] ?? ''));
  };
  return {
    seesWorkers: true,

    // A worker that replaces another has the files that its master has read before. nginx's old workers change their titles.
    firstLoaded: async (main) => (await listWorkers(main)).toSorted((a, b) => a.started - b.started)[0],

    // nginx blocks its signals except while it waits for them, so also while a reload waits for a port or for DNS.
    isReloading: (main) => os.processes.defers(main.pid, 'SIGHUP'),

    async captureBaseline(before, _signal, change) {
      // All children count as old: one that was just forked doesn't have a worker's title yet.
      const old = new Set(
        before === undefined ? [] : (await os.processes.children(before.pid)).map(processKey),
      );
      // Cached, because the kernel scans its table of all connections for it.
      let listeners: readonly ListeningSocket[] | undefined;
      const isListening = async ({ pid }: ProcessInfo, main: ProcessInfo): Promise<boolean> => {
        const own = await os.sockets.openedBy(pid);
        listeners ??= await os.sockets.listeners(main.pid);
        return listeners.some(({ inode }) => own.has(inode));
      };
      /**
       * Tells workers from other children where titles don't. While Apache is still loading files that it may reject, it
       * has new children with its own title: mod_cgid's daemon, and workers that were started just before the signal.
       * Neither keeps the listening sockets.
       */
      const hasTakenOver = async (added: readonly ProcessInfo[], main: ProcessInfo): Promise<boolean> => {
        if (await os.processes.isBusy(main.pid)) return false;
        // The reload may have opened other ports since the last poll.
        listeners = undefined;
        for (const worker of added) if (await isListening(worker, main)) return true;
        return !(await isListening(main, main));
      };
      return async (main) => {
        const workers = await listWorkers(main);
        const remaining = workers.filter((worker) => old.has(processKey(worker)));
        const added = workers.filter((worker) => !old.has(processKey(worker)));
        const newCount = added.length;
        if (newCount === 0) return { state: 'pending', reason: 'no new workers' };
        const { workerCount = 1 } = change ?? {};
        if (newCount < workerCount)
          return {
            state: 'pending',
            reason: `only ${newCount} of ${workerCount} new workers`,
            isInconclusive: false,
          };
        const reason = plural(newCount, 'new worker');
        // A crashed worker is replaced too, but then the others keep listening. After a reload, old workers may remain
        // until their last connection closes, but without listeners.
        try {
          for (const worker of remaining) {
            if (await isListening(worker, main))
              return { state: 'pending', reason: `${reason}, but old ones still listen` };
          }
        } catch (error) {
          if (isShortage(error)) throw error;
          // Without permission to see their sockets, it is still a proof if the old workers exit or change their titles.
          return { state: 'pending', reason: describeObservationError(error), isInconclusive: true };
        }
        const isTitleAmbiguous = pattern.test(await os.processes.commandLine(main.pid));
        if (isTitleAmbiguous && (await hasTakenOver(added, main).catch(unlessDenied)) === false)
          return { state: 'pending', reason: 'no new workers that listen' };
        return { state: 'active', reason };
      };
    },
  };
}
