import { readdir, readFile } from 'node:fs/promises';
import { systemCode } from '../errors.js';
import { type Clock, sleep } from '../io/clock.js';

/** Delay before the first check whether a process group has ended; it doubles with each further check. */
const FIRST_LOOK_MS = 10;
const MAX_LOOK_MS = 160;

/**
 * Ends a process group with SIGTERM, and with SIGKILL after `graceMs` if processes remain. Resolves when none of them
 * is running any more, or SIGKILL was sent.
 */
export async function endGroup(leader: number, graceMs: number, clock: Clock): Promise<void> {
  const deadline = clock.monotonicMs() + graceMs;
  signalGroup(leader, 'SIGTERM');
  for (let wait = FIRST_LOOK_MS; clock.monotonicMs() < deadline; wait = Math.min(wait * 2, MAX_LOOK_MS)) {
    await sleep(clock, Math.min(wait, deadline - clock.monotonicMs()));
    if (!(await isRunning(leader))) return;
  }
  signalGroup(leader, 'SIGKILL');
}

/**
 * Whether any process of the group is still running. Zombies don't count: in a container whose init process doesn't
 * reap them they remain forever, and a signal would still find them.
 */
async function isRunning(leader: number): Promise<boolean> {
  if (!signalGroup(leader, 0)) return false;
  try {
    const processes = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
    const states = await Promise.all(processes.map(statOf));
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

/** Resolves with '' if the process has ended or is hidden from this user. Rejects if descriptors have run out. */
function statOf(id: string): Promise<string> {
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
