import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { expect } from 'vitest';
import { eventually } from '../../support/daemon.ts';

interface Process {
  readonly pid: number;
  readonly parent: number;
  /** Name of its program, as in /proc/PID/comm. */
  readonly program: string;
  /** Its command line and working directory. */
  readonly paths: string;
}

function allProcesses(): Process[] {
  return readdirSync('/proc').flatMap((name) => {
    if (!/^\d+$/.test(name)) return [];
    try {
      const stat = readFileSync(`/proc/${name}/stat`, 'utf8');
      const [, program = '', state, parent] = /\((.*)\) (\S) (\d+)/s.exec(stat) ?? [];
      const paths = `${readFileSync(`/proc/${name}/cmdline`, 'utf8')} ${readlinkSync(`/proc/${name}/cwd`)}`;
      return state === 'Z' ? [] : [{ pid: Number(name), parent: Number(parent), program, paths }];
    } catch {
      // The process has exited in the meantime.
      return [];
    }
  });
}

/** Returns the PIDs of a daemon that runs in a directory or names it in its command line, and of its descendants. */
export function daemonPids(directory: string): readonly number[] {
  const all = allProcesses();
  const tree = rootPids(all.filter(({ paths }) => paths.includes(directory)));
  // Breadth-first search: the array grows during the iteration.
  for (const pid of tree) tree.push(...all.flatMap((entry) => (entry.parent === pid ? [entry.pid] : [])));
  return tree;
}

/** Returns the PID of the daemon's main process, ignoring the shell from which confetd started it. */
export function mainPid(directory: string): number {
  const matching = allProcesses().filter(
    ({ paths, program }) => paths.includes(directory) && program !== 'sh',
  );
  const [main, ...others] = rootPids(matching);
  if (main === undefined || others.length > 0)
    throw new Error(`not one main process, but ${JSON.stringify(matching)}`);
  return main;
}

/** Returns the PIDs of the processes whose parents aren't in the list. */
function rootPids(processes: readonly Process[]): number[] {
  const pids = new Set(processes.map(({ pid }) => pid));
  return processes.filter(({ parent }) => !pids.has(parent)).map(({ pid }) => pid);
}

/** Kills a daemon with all its processes, as systemd does. */
export function killDaemon(directory: string): void {
  // Repeat, because the daemon may have forked in the meantime.
  for (let pids = daemonPids(directory); pids.length > 0; pids = daemonPids(directory)) {
    // No process may react to the death of another: NSD would shut down cleanly, and remove its PID file.
    for (const pid of pids) signal(pid, 'SIGSTOP');
    for (const pid of pids.toReversed()) signal(pid, 'SIGKILL');
  }
}

/** Kills a daemon, and waits until init has reaped it: PostgreSQL doesn't start while its predecessor is a zombie. */
export async function crashDaemon(directory: string): Promise<void> {
  const pids = daemonPids(directory);
  killDaemon(directory);
  await eventually(async () => expect(pids.filter((pid) => existsSync(`/proc/${pid}`))).toEqual([]));
}

/** Sends a signal to a process, unless it has already exited. */
export function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
