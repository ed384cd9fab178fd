import type { Host, Listener, ProcessInfo } from '../host.js';

/** Returns a process with all its descendants, as far as they run. */
export async function familyOf(main: ProcessInfo, host: Host): Promise<readonly ProcessInfo[]> {
  const all = await host.processes.all();
  const family = [main];
  // Grows while it is read: children come after their parents.
  for (const { pid } of family) family.push(...all.filter(({ parent }) => parent === pid));
  return family;
}

/** Returns the inodes of all sockets that a process and its descendants have open. */
export async function socketsOfFamily(main: ProcessInfo, host: Host): Promise<ReadonlySet<number>> {
  const family = await familyOf(main, host);
  const sockets = await Promise.all(family.map(({ pid }) => host.sockets.openedBy(pid)));
  return new Set(sockets.flatMap((inodes) => [...inodes]));
}

/** Returns the sockets on which a service waits for clients. */
export async function listenersOfFamily(main: ProcessInfo, host: Host): Promise<readonly Listener[]> {
  const own = await socketsOfFamily(main, host);
  return (await host.sockets.listeners(main.pid)).filter(({ inode }) => own.has(inode));
}
