import type { Host, ProcessInfo } from '../host.js';
import { processTree } from '../process/tree.js';

/** The child of the supervised command and its descendants, parents first. */
export async function supervisedProcesses(host: Host): Promise<readonly ProcessInfo[]> {
  const pid = (await host.supervised?.state())?.pid;
  const child = pid === undefined ? undefined : await host.processes.find(pid);
  return child === undefined ? [] : processTree(child, host);
}

/** Whether a process belongs to the supervised command. One that has exited is recognized by its process group. */
export async function isSupervised({ pid, group }: ProcessInfo, host: Host): Promise<boolean> {
  if (host.supervised === undefined) return false;
  const child = (await host.supervised.state()).pid;
  if (child === pid || child === group) return true;
  return (await supervisedProcesses(host)).some((other) => other.pid === pid);
}
