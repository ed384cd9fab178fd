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
      // The process has exited in the meantime.
      return [];
    }
  });
}

/** Returns the PIDs of a daemon that runs in a directory or names it in its command line, and of its descendants. */
export function daemonIn(directory: string): readonly number[] {
  const all = allProcesses();
  const family = highest(all.filter(({ places }) => places.includes(directory)));
  // Breadth-first search: the array grows during the iteration.
  for (const pid of family) family.push(...all.flatMap((one) => (one.parent === pid ? [one.pid] : [])));
  return family;
}

/** Returns the PID of the daemon's main process, ignoring the shell from which confetd started it. */
export function mainIn(directory: string): number {
  const own = allProcesses().filter(({ places, program }) => places.includes(directory) && program !== 'sh');
  const [main, ...others] = highest(own);
  if (main === undefined || others.length > 0)
    throw new Error(`not one main process, but ${JSON.stringify(own)}`);
  return main;
}

/** Returns the PIDs of the processes whose parents aren't in the list. */
function highest(processes: readonly Process[]): number[] {
  const pids = new Set(processes.map(({ pid }) => pid));
  return processes.filter(({ parent }) => !pids.has(parent)).map(({ pid }) => pid);
}

/** Kills a daemon with all its processes, as systemd does. */
export function killDaemonIn(directory: string): void {
  // Repeat, because the daemon may have forked in the meantime.
  for (let pids = daemonIn(directory); pids.length > 0; pids = daemonIn(directory))
    for (const pid of pids) signal(pid, 'SIGKILL');
}

/** Sends a signal to a process, unless it has already exited. */
export function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
