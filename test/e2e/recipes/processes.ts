import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

interface Process {
  readonly pid: number;
  readonly parent: number;
  /** Name of its program, as in /proc/PID/comm. */
  readonly program: string;
  /** Its command line and working directory. */
  readonly places: string;
}

function allProcesses(): Process[] {
  return readdirSync('/proc').flatMap((name) => {
    if (!/^\d+$/.test(name)) return [];
    try {
      const stat = readFileSync(`/proc/${name}/stat`, 'utf8');
      const [, program = '', state, parent] = /\((.*)\) (\S) (\d+)/s.exec(stat) ?? [];
      const places = `${readFileSync(`/proc/${name}/cmdline`, 'utf8')} ${readlinkSync(`/proc/${name}/cwd`)}`;
      return state === 'Z' ? [] : [{ pid: Number(name), parent: Number(parent), program, places }];
    } catch {
      // It has ended in the meantime.
      return [];
    }
  });
}

/** The PIDs of a daemon that runs in a directory or names it in its command line, and of all its children. */
export function daemonIn(directory: string): readonly number[] {
  const all = allProcesses();
  const family = highest(all.filter(({ places }) => places.includes(directory)));
  // Grows while it is read: children come after their parents.
  for (const pid of family) family.push(...all.flatMap((one) => (one.parent === pid ? [one.pid] : [])));
  return family;
}

/** The PID of the daemon's main process; the shell from which confetd has started it is left out. */
export function mainIn(directory: string): number {
  const own = allProcesses().filter(({ places, program }) => places.includes(directory) && program !== 'sh');
  const [main, ...others] = highest(own);
  if (main === undefined || others.length > 0)
    throw new Error(`not one main process, but ${JSON.stringify(own)}`);
  return main;
}

/** The PIDs of those whose parents aren't among them. */
function highest(processes: readonly Process[]): number[] {
  const pids = new Set(processes.map(({ pid }) => pid));
  return processes.filter(({ parent }) => !pids.has(parent)).map(({ pid }) => pid);
}

/** Kills a daemon with all its processes, as systemd does. */
export function killDaemonIn(directory: string): void {
  // Again, because it may have started a process in the meantime.
  for (let pids = daemonIn(directory); pids.length > 0; pids = daemonIn(directory))
    for (const pid of pids) signal(pid, 'SIGKILL');
}

/** Sends a signal to a process, which may have ended. */
export function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
