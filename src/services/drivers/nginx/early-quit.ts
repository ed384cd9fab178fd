/**
 * Has nginx's old workers quit as soon as the new ones are ready. At a reload, the master starts the new workers, pauses
 * for 100 ms, and only then tells the old ones to quit, so clients get the previous configuration for that long.
 *
 * The master replaces a worker that exits without having been told to. But from the first new worker until it has told
 * all old ones, it blocks SIGCHLD and has no way to give up. So once this reload has started its workers, SIGQUIT only
 * anticipates the master, however late it arrives (nginx 1.22.1 and 1.31.1). In any doubt, the master is left to do it.
 */

import type { OperatingSystem, Processes, ProcessInfo, Sockets, Wait } from '../../os/operating-system.ts';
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
  { processes, sockets }: Pick<OperatingSystem, 'processes' | 'sockets'>,
  workerCount: number | undefined,
): Promise<() => Promise<void>> {
  // A master that waits for a signal is in no other reload, and has replaced every worker that has crashed.
  const before = (await childrenDuring('signal', master, processes).catch(() => undefined)) ?? [];
  const old = before.filter(isReadyWorker);
  const libraries =
    old.length === 0 ? undefined : await processes.libraries(master.pid).catch(() => undefined);
  const hasNoScripts = libraries?.every((name) => !INTERPRETER.test(name)) === true;
  let isDue = hasNoScripts && (workerCount ?? old.length) === old.length;

  async function areReplaced(): Promise<boolean> {
    const children = await childrenDuring('timer', master, processes);
    if (children === undefined) return false;
    const added = new Map(children.map((child) => [processKey(child), child]));
    // If a child has exited, a new one may be its replacement, while the master sleeps in a reload that it will reject.
    if (!before.every((child) => added.delete(processKey(child)))) return false;
    return [...added.values()].filter(isReadyWorker).length === old.length;
  }

  async function quit(): Promise<void> {
    if (!isDue || !(await areReplaced())) return;
    const ordered = await withConnectionsLast(old, master, sockets);
    if (ordered !== undefined) {
      // Other modules may make blocking calls too, so each worker has to be between two events.
      for (const { pid } of old) if ((await processes.waitsFor(pid)) !== 'events') return;
    }
    isDue = false;
    for (const worker of ordered ?? []) processes.signal(worker, 'SIGQUIT');
  }

  return () => quit().catch(() => undefined);
}

/**
 * The order in which workers can quit; undefined if more than one has connections. A worker that wakes can delay the next
 * signal, unlike the master's next message. A client whose idle connection it has closed could then reconnect to another
 * old worker, and lose that connection too.
 */
async function withConnectionsLast(
  workers: readonly ProcessInfo[],
  master: ProcessInfo,
  sockets: Sockets,
): Promise<readonly ProcessInfo[] | undefined> {
  if (workers.length === 1) return workers;
  // The master has the listeners, and the sockets through which nginx's processes talk to each other.
  const shared = await sockets.openedBy(master.pid);
  let last: ProcessInfo | undefined;
  for (const worker of workers) {
    if ((await sockets.openedBy(worker.pid)).isSubsetOf(shared)) continue;
    if (last !== undefined) return undefined;
    last = worker;
  }
  return workers.toSorted((a, b) => Number(a === last) - Number(b === last));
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
