// Runs a program as process 1, in namespaces like those of a container. Needs no root.
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import type { Child } from './child.ts';
import { type CommandLine, inShell } from './programs.ts';

const NAMESPACES = ['--user', '--map-root-user', '--pid', '--fork', '--mount-proc', '--kill-child'];

export function canRunContainers(): boolean {
  if (spawnSync('unshare', [...NAMESPACES, 'true']).status === 0) return true;
  process.stderr.write('skipped: process 1 needs user namespaces (unshare)\n');
  return false;
}

/** `setup` is a shell script that runs first, in the same process. */
export function inContainer(program: CommandLine, setup = ''): CommandLine {
  return ['unshare', ...NAMESPACES, 'sh', '-ec', `${setup}\nexec "$@"`, 'sh', ...program];
}

/** A `setup` that leaves only these directories writable, and removes HOME. */
export function readOnlyRoot(...writable: CommandLine): string {
  return `
    for path in / /tmp /var/tmp /run /dev/shm ~ "$PWD"; do findmnt -no TARGET -T "$path"; done | sort -u |
      while read -r point; do mount -o remount,bind,ro "$point"; done
    for path in ${inShell(writable)}; do mount --bind "$path" "$path"; mount -o remount,bind,rw "$path"; done
    cd "$PWD"
    unset HOME TMPDIR XDG_CACHE_HOME`;
}

/** A `setup` that hides /proc. */
export const WITHOUT_PROC = 'mount -t tmpfs none /proc';

/** The children of all threads of a process, zombies included. PIDs are those of the host. */
export function childrenOf(pid: number): readonly number[] {
  return readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
    (readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').match(/\d+/g) ?? []).map(Number),
  );
}

/** The host's PID for process 1 of the container. */
export function initOf(container: Child): number {
  const [pid] = childrenOf(container.pid);
  if (pid === undefined) throw new Error(`the container has no process:\n${container.output}`);
  return pid;
}

/** Signals process 1, as a container runtime does. */
export function signalInit(container: Child, signal: NodeJS.Signals): void {
  process.kill(initOf(container), signal);
}
