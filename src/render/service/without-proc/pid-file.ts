import type { OperatingSystem } from '../os/operating-system.js';
import type { ServiceSpec } from '../types.js';

const PS_TIMEOUT_MS = 5_000;
/** A longer number could overflow, and then stand for a process group. */
const PID = /^\s*(\d{1,9})\s*$/m;

/** What the PID file of a service says about it. Each reason is a message for the operator. */
export type PidFileLookup =
  /** `owner` is the user ID of the file's owner, unless that is root or confetd's own user. */
  | { readonly state: 'running'; readonly pid: number; readonly owner: number | undefined }
  | { readonly state: 'stopped'; readonly reason: string }
  /** The service may be stopped, or have another PID file. */
  | { readonly state: 'missing'; readonly reason: string }
  /** It names a process that may not be the service. */
  | { readonly state: 'doubtful'; readonly reason: string };

/** Rejects if the file can't be read. */
export async function lookUpPidFile(
  { pidFile: path, programs }: ServiceSpec,
  os: OperatingSystem,
  signal: AbortSignal,
): Promise<PidFileLookup> {
  if (path === undefined) return { state: 'missing', reason: 'it has no PID file' };
  const file = await os.files.read(path);
  const unwritten = `no process has written the PID file ${path}`;
  if (file === undefined) return { state: 'missing', reason: unwritten };
  // The check of some services, such as nginx -t, creates an empty file.
  if (file.text.trim() === '') return { state: 'stopped', reason: unwritten };
  const [, digits] = PID.exec(file.text) ?? [];
  if (digits === undefined)
    return { state: 'doubtful', reason: `the PID file ${path} contains no process ID` };

  const pid = Number(digits);
  const names = `the PID file ${path} names process ${pid}`;
  // 0 stands for confetd's own process group, and 1 is init or belongs to another container.
  if (pid <= 1) return { state: 'doubtful', reason: `${names}, which confetd doesn't signal` };
  if (!os.processes.exists(pid)) return { state: 'stopped', reason: `${names}, which doesn't exist` };
  if (file.changedMs < os.clock.wallMs() - (await os.processes.uptimeMs()))
    return { state: 'doubtful', reason: `${names}, but is older than the last boot` };
  if (file.untrustedUid !== undefined && os.accounts.ownUid !== 0)
    return { state: 'doubtful', reason: `${names}, but belongs to user ${file.untrustedUid}` };
  // On macOS, this prints a path or a title. On Linux, it fails without /proc.
  const ps = await os.run(['ps', '-o', 'comm=', '-p', String(pid)], { timeoutMs: PS_TIMEOUT_MS, signal });
  if (ps.ok && programs.length > 0 && !programs.some((program) => ps.output.includes(program)))
    return { state: 'stopped', reason: `${names}, which is another program` };
  return { state: 'running', pid, owner: file.untrustedUid };
}
