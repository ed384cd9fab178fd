import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';

const MAX_BYTES = 1 << 20;

/**
 * Reads a file in /proc/PID, such as `status`; '' if it can't be read. Unlike `Processes.start`, this also works for a
 * process with mounts of its own, which Debian's unit gives HAProxy's master. Such a process may be in a container, so
 * never run a command with the result.
 */
export async function readProcFile(
  { pid }: ProcessInfo,
  name: string,
  { files }: OperatingSystem,
): Promise<string> {
  return (await files.read(`/proc/${pid}/${name}`, MAX_BYTES).catch(() => undefined))?.text ?? '';
}
