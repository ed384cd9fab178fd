import { systemCode } from '../../../lib/index.js';
import type { Host, ProcessInfo } from '../host.js';
import { waitUntil } from '../poll.js';

/** Ends processes with SIGTERM, and with SIGKILL when the time is up. Throws the system's error, such as EPERM. */
export async function endProcesses(
  processes: readonly ProcessInfo[],
  timeoutMs: number,
  host: Host,
): Promise<void> {
  const signal = (one: ProcessInfo, name: NodeJS.Signals): void => {
    try {
      host.processes.signal(one, name);
    } catch (error) {
      if (systemCode(error) !== 'ESRCH') throw error;
    }
  };
  const running = async (): Promise<readonly ProcessInfo[]> => {
    const now = await Promise.all(processes.map(({ pid }) => host.processes.find(pid)));
    return processes.filter(({ started }, at) => now[at]?.started === started);
  };
  for (const one of processes) signal(one, 'SIGTERM');
  await waitUntil(async () => (await running()).length === 0, timeoutMs, host.clock);
  for (const one of await running()) signal(one, 'SIGKILL');
}
