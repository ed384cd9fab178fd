import { systemCode } from '../../lib/index.ts';
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import { pollUntil } from '../os/poll.ts';

/**
 * Sends `stopSignal` to the processes, and SIGKILL to those that remain after `timeoutMs`. Rejects with a system error such
 * as EPERM.
 */
export async function terminateProcesses(
  processes: readonly ProcessInfo[],
  timeoutMs: number,
  os: OperatingSystem,
  stopSignal: NodeJS.Signals = 'SIGTERM',
): Promise<void> {
  const signal = (target: ProcessInfo, name: NodeJS.Signals): void => {
    try {
      os.processes.signal(target, name);
    } catch (error) {
      if (systemCode(error) !== 'ESRCH') throw error;
    }
  };
  const survivors = async (): Promise<readonly ProcessInfo[]> => {
    const current = await Promise.all(processes.map(({ pid }) => os.processes.find(pid)));
    return processes.filter(({ started }, index) => current[index]?.started === started);
  };
  for (const target of processes) signal(target, stopSignal);
  // A lookup that fails, as for lack of descriptors, is repeated.
  const haveExited = async (): Promise<boolean> => (await survivors().catch(() => processes)).length === 0;
  if (await pollUntil(haveExited, timeoutMs, os.clock)) return;
  for (const target of await survivors()) signal(target, 'SIGKILL');
}
