import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import { processTree } from './tree.ts';

/** The child of the supervised command and its descendants, parents first. */
export async function supervisedProcesses(os: OperatingSystem): Promise<readonly ProcessInfo[]> {
  const pid = (await os.supervised?.state())?.pid;
  const child = pid === undefined ? undefined : await os.processes.find(pid);
  return child === undefined ? [] : processTree(child, os);
}

/** Whether a process belongs to the supervised command. One that has exited is recognized by its process group. */
export async function isSupervised({ pid, group }: ProcessInfo, os: OperatingSystem): Promise<boolean> {
  if (os.supervised === undefined) return false;
  const child = (await os.supervised.state()).pid;
  if (child === pid || child === group) return true;
  return (await supervisedProcesses(os)).some((other) => other.pid === pid);
}
