import type { OperatingSystem } from '../os/operating-system.ts';

/** Docker's name server listens in the network namespace of each container, but runs outside of it. */
const DOCKER_DNS = '127.0.0.11';

export const SHARE_PROCESSES =
  'set shareProcessNamespace: true in the pod, or start confetd with docker run --pid container:NAME';

/** What a PID file says, if that isn't a process of its service. */
export interface UnmatchedPid {
  readonly pid: number;
  /** When the file was written, in milliseconds since the Unix epoch. */
  readonly writtenMs: number;
}

/**
 * A PID file on a shared volume holds a PID of another namespace, which here belongs to nothing or to an unrelated
 * process. That looks like a crash. Returns what speaks against one, or undefined.
 */
export async function signOfOtherContainer(
  named: UnmatchedPid,
  os: OperatingSystem,
): Promise<string | undefined> {
  if (!(await os.processes.isContained())) return undefined;
  return (await isOlderThanFile(named, os)) ? 'that process is older than the file' : signOfHiddenProcess(os);
}

/** Whether the process with that PID may have written the file. One that has reused the PID after a crash is younger. */
export async function isOlderThanFile(
  { pid, writtenMs }: UnmatchedPid,
  { processes, clock }: OperatingSystem,
): Promise<boolean> {
  const named = await processes.find(pid);
  return named !== undefined && (await processes.ageMs(named)) > clock.wallMs() - writtenMs;
}

/** Says what shows that confetd's container shares its network with processes that it can't see; undefined if nothing does. */
export async function signOfHiddenProcess(os: OperatingSystem): Promise<string | undefined> {
  const port = (await os.processes.isContained()) ? await portOfHiddenProcess(os) : undefined;
  // A listener that was closed during the search has no process either.
  if (port === undefined || port !== (await portOfHiddenProcess(os))) return undefined;
  return `a process that confetd can't see listens on port ${port}`;
}

/** The containers of a pod share their ports, whether or not they share their processes. */
async function portOfHiddenProcess({ processes, sockets }: OperatingSystem): Promise<number | undefined> {
  let listeners = (await sockets.listeners()).filter(
    ({ protocol, address }) => protocol === 'tcp' && address !== DOCKER_DNS,
  );
  for (const { pid } of await processes.all()) {
    const opened = await sockets.openedBy(pid).catch(() => undefined);
    // Any of the ports could be this process's.
    if (opened === undefined) return undefined;
    listeners = listeners.filter(({ inode }) => !opened.has(inode));
  }
  return listeners[0]?.port;
}
