import { readdir, readFile } from 'node:fs/promises';
import { type Backoff, backoffMs } from '../backoff.ts';
import { systemCode } from '../errors.ts';
import { type Clock, sleep } from '../io/clock.ts';

/** Delays between the checks of whether a process group has exited. */
const POLL_BACKOFF: Backoff = { initialMs: 10, maxMs: 160 };

/** Processes that are signalled together. */
export interface ProcessSet {
  signal(signal: NodeJS.Signals): void;
  isRunning(): Promise<boolean>;
}

export function processGroup(leader: number): ProcessSet {
  return { signal: (signal) => void signalGroup(leader, signal), isRunning: () => isRunning(leader) };
}

/**
 * Terminates a process group with SIGTERM, and with SIGKILL after `graceMs` if processes remain. Resolves when none of them
 * is running any more, or SIGKILL was sent.
 */
export async function killProcessGroup(leader: number, graceMs: number, clock: Clock): Promise<void> {
  signalGroup(leader, 'SIGTERM');
  await killAfter(processGroup(leader), graceMs, clock);
}

/** Waits for processes to exit, and sends SIGKILL if they haven't after `graceMs`. Resolves with whether it has. */
export async function killAfter(processes: ProcessSet, graceMs: number, clock: Clock): Promise<boolean> {
  const deadline = clock.monotonicMs() + graceMs;
  for (let polls = 0; clock.monotonicMs() < deadline; polls++) {
    await sleep(clock, Math.min(backoffMs(polls, POLL_BACKOFF), deadline - clock.monotonicMs()));
    if (!(await processes.isRunning())) return false;
  }
  processes.signal('SIGKILL');
  return true;
}

/**
 * Whether any process of the group is still running. Zombies don't count: in a container whose init process doesn't
 * reap them they remain forever, and a signal would still find them.
 */
async function isRunning(leader: number): Promise<boolean> {
  if (!signalGroup(leader, 0)) return false;
  try {
    const processes = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
    const states = await Promise.all(processes.map(readStat));
    // The format is `pid (name) state parent group …`, and the name may contain any character.
    return states.some((stat) => {
      const [state, , group] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      return group === String(leader) && state !== 'Z' && state !== 'X';
    });
  } catch {
    // Without /proc or free descriptors, only the signal tells whether the group exists.
    return true;
  }
}

/** Resolves with '' if the process has exited or is hidden from this user. Rejects if descriptors have run out. */
function readStat(id: string): Promise<string> {
  return readFile(`/proc/${id}/stat`, 'latin1').catch((error: unknown) => {
    if (systemCode(error) === 'EMFILE' || systemCode(error) === 'ENFILE') throw error;
    return '';
  });
}

/** Returns false if the group has no processes left. */
function signalGroup(leader: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-leader, signal);
  } catch (error) {
    // EPERM means that the process exists but belongs to another user.
    return systemCode(error) !== 'ESRCH';
  }
}
