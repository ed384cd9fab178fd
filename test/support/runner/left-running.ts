// Finds the processes that a test file has left running. A service that detaches loses its parent and its session, and
// nginx also overwrites its environment, but all of them inherit resource limits. So each worker marks its descendants
// with a random limit on file locks, which Linux doesn't enforce.
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { appendFileSync, readdirSync, readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { setTimeout } from 'node:timers/promises';

/** How long a process may take to exit after its test has stopped it. */
const EXIT_MS = 3_000;
const POLL_MS = 50;

const MARK = randomInt(2 ** 30, 2 ** 31);
/** False where there is no `prlimit`, as on macOS. */
const isMarked = spawnSync('prlimit', [`--pid=${process.pid}`, `--locks=${MARK}:`]).status === 0;
/** The worker itself, and the processes that have been reported for earlier files. */
const known = new Set([`${process.pid}`]);

/** Empty if the process has exited. */
function readProc(pid: string, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return '';
  }
}

/** The new descendants of this worker. A zombie has no command line, and doesn't count. */
function descendants(): readonly { pid: string; command: string }[] {
  return readdirSync('/proc')
    .filter((pid) => /^\d+$/.test(pid) && !known.has(pid) && readProc(pid, 'limits').includes(` ${MARK} `))
    .map((pid) => ({
      pid,
      command: readProc(pid, 'cmdline')
        .replace(/[\0\s]+/g, ' ')
        .trim(),
    }))
    .filter(({ command }) => command !== '');
}

/** Prints the processes that `testFile` has left running, and adds them to the file that TEST_LEFT_RUNNING names. */
export async function reportLeftRunning(testFile: string): Promise<void> {
  if (!isMarked) return;
  let left = descendants();
  for (let waited = 0; left.length > 0 && waited < EXIT_MS; waited += POLL_MS) {
    await setTimeout(POLL_MS);
    left = descendants();
  }
  for (const { pid, command } of left) {
    known.add(pid);
    const line = `${relative('.', testFile)}: ${command.slice(0, 120)}\n`;
    process.stderr.write(`left running by ${line}`);
    if (process.env.TEST_LEFT_RUNNING) appendFileSync(process.env.TEST_LEFT_RUNNING, line);
  }
}
