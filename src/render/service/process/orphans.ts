import type { Host, ProcessInfo } from '../host.js';
import type { ServiceSpec } from '../types.js';
import type { Address } from './addresses.js';
import { isMainOf, isWorkerOf } from './search.js';

/** A service whose main process has ended. */
export interface Ended {
  readonly spec: ServiceSpec;
  /** PID of the main process, if it is known. */
  readonly endedPid: number | undefined;
  /** On which the service listens. */
  readonly addresses: readonly Address[];
}

/**
 * Finds workers that live on although their main process was killed. They keep the ports, so that the service can't be
 * started. They are in the process group of the main process, unless it was started in the foreground.
 */
export async function orphansOf(ended: Ended, { processes, sockets }: Host): Promise<readonly ProcessInfo[]> {
  const { spec, endedPid, addresses } = ended;
  const ports = new Set(addresses.map(({ port }) => port));
  const needed = (await sockets.listeners()).filter(({ port }) => ports.has(port));
  const own = (await processes.all()).filter((one) => isMainOf(spec, one));
  const pids = new Set(own.map(({ pid }) => pid));
  const orphans: ProcessInfo[] = [];
  for (const one of own) {
    const isOrphan = !pids.has(one.parent) && isWorkerOf(spec, await processes.commandLine(one.pid));
    const nothing = new Set<number>();
    const opened = isOrphan ? await sockets.openedBy(one.pid).catch(() => nothing) : nothing;
    if (one.group === endedPid || needed.some(({ inode }) => opened.has(inode))) orphans.push(one);
  }
  return orphans;
}
