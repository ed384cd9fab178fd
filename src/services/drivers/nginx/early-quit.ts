/**
 * Has nginx's old workers quit as soon as the new ones are ready. At a reload, the master starts the new workers, pauses
 * for 100 ms, and only then tells the old ones to quit, so clients get the previous configuration for that long.
 *
 * The master replaces a worker that exits without having been told to. But from the first new worker until it has told
 * all old ones, it blocks SIGCHLD and has no way to give up. So once this reload has started its workers, SIGQUIT only
 * anticipates the master, however late it arrives (nginx 1.22.1 and 1.31.1). In any doubt, the master is left to do it.
 */

import type { Processes, ProcessInfo, Wait } from '../../os/operating-system.ts';
import { processKey } from '../../process/tree.ts';

/** A worker gets this title when it is ready to accept connections. Until then, it has the master's. */
const READY_WORKER = 'nginx: worker process';
/** Not a child that is still starting, nor the new master of an upgrade, during which SIGHUP retires no worker. */
const KNOWN_CHILD = /^nginx: (?:worker|cache manager|cache loader) process/;
/**
 * The master tells its workers through a socket, whereas a signal interrupts a blocking call, and so can fail a request.
 * Scripts make such calls at any time, as with Lua's `io.popen`.
 */
const INTERPRETER = /lua|perl/i;

interface Child extends ProcessInfo {
  readonly title: string;
}

/**
 * Call this before the reload, and the result repeatedly after it. Neither rejects. `workerCount` is how many workers the
 * new files ask for, if that is known.
 */
export async function prepareEarlyQuit(
  master: ProcessInfo,
  processes: Processes,
  workerCount: number | undefined,
): Promise<() => Promise<void>> {
  // A master that waits for a signal is in no other reload, and has replaced every worker that has crashed.
  const before = (await childrenDuring('signal', master, processes).catch(() => undefined)) ?? [];
  const old = new Set(before.filter(isReadyWorker));
  const count = old.size;
  let areReplaced = false;

  async function seesReplacements(): Promise<boolean> {
    const children = await childrenDuring('timer', master, processes);
    if (children === undefined) return false;
    const added = new Map(children.map((child) => [processKey(child), child]));
    // If a child has exited, a new one may be its replacement, while the master sleeps in a reload that it will reject.
    if (!before.every((child) => added.delete(processKey(child)))) return false;
    return [...added.values()].filter(isReadyWorker).length === count;
  }

  async function quit(): Promise<void> {
    if (old.size === 0) return;
    areReplaced ||= await seesReplacements();
    if (!areReplaced) return;
    for (const worker of old) {
      // Other modules may make blocking calls too, so a worker gets the signal only between two events.
      if ((await processes.waitsFor(worker.pid)) !== 'events') continue;
      old.delete(worker);
      processes.signal(worker, 'SIGQUIT');
    }
  }

  const libraries = count === 0 ? undefined : await processes.libraries(master.pid).catch(() => undefined);
  const hasNoScripts = libraries?.every((name) => !INTERPRETER.test(name)) === true;
  if (!hasNoScripts || (workerCount ?? count) !== count) old.clear();
  return () => quit().catch(() => undefined);
}

function isReadyWorker({ title }: Child): boolean {
  return title === READY_WORKER;
}

/** The children that the master has while it is in this wait. Undefined if it isn't, or if a child is in doubt. */
async function childrenDuring(
  wait: Wait,
  { pid }: ProcessInfo,
  processes: Processes,
): Promise<readonly Child[] | undefined> {
  const earlier = await processes.children(pid);
  if ((await processes.waitsFor(pid)) !== wait) return undefined;
  const children = await processes.children(pid);
  if (children.map(processKey).join() !== earlier.map(processKey).join()) return undefined;
  const titles = await processes.commandLines(children.map((child) => child.pid));
  if (!titles.every((title) => KNOWN_CHILD.test(title))) return undefined;
  return children.map((child, at) => ({ ...child, title: titles[at] ?? '' }));
}
