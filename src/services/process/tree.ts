import type { ListeningSocket, OperatingSystem, Processes, ProcessInfo } from '../os/operating-system.ts';

/** Identifies a process even after its PID is reused. */
export type ProcessId = Pick<ProcessInfo, 'pid' | 'started'>;

export function processKey({ pid, started }: ProcessId): string {
  return `${pid} ${started}`;
}

/** Returns a process and all of its running descendants. */
export async function processTree(main: ProcessInfo, os: OperatingSystem): Promise<readonly ProcessInfo[]> {
  const all = await os.processes.all();
  const tree = [main];
  // A breadth-first traversal: the array grows during the iteration.
  for (const { pid } of tree) tree.push(...all.filter(({ parent }) => parent === pid));
  return tree;
}

/** Returns the inodes of all sockets that a process and its descendants have open. */
export async function socketsOfTree(main: ProcessInfo, os: OperatingSystem): Promise<ReadonlySet<number>> {
  const tree = await processTree(main, os);
  const sockets = await Promise.all(tree.map(({ pid }) => os.sockets.openedBy(pid)));
  return new Set(sockets.flatMap((inodes) => [...inodes]));
}

/** Returns the listening sockets of a process and its descendants. */
export async function listenersOfTree(
  main: ProcessInfo,
  os: OperatingSystem,
): Promise<readonly ListeningSocket[]> {
  const own = await socketsOfTree(main, os);
  return (await os.sockets.listeners(main.pid)).filter(({ inode }) => own.has(inode));
}

/** Returns the process as it is now; undefined if it has exited, even if its PID has been reused. */
export async function ifAlive(
  known: ProcessId | undefined,
  processes: Processes,
): Promise<ProcessInfo | undefined> {
  const found = known && (await processes.find(known.pid));
  return found?.started === known?.started ? found : undefined;
}

/** The children of a master that run its program, the newest first. Others, such as piped loggers, aren't workers. */
export async function workersOf(master: ProcessInfo, processes: Processes): Promise<readonly ProcessInfo[]> {
  return (await processes.children(master.pid))
    .filter(({ program }) => program === master.program)
    .sort((a, b) => b.started - a.started || b.pid - a.pid);
}
