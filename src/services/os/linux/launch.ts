import type { FileHandle } from 'node:fs/promises';
import { openMemoryFile } from '../../../lib/fs/index.ts';
import { messageOf } from '../../../lib/index.ts';
import { type Clock, withTimeout } from '../../../lib/io/index.ts';
import { killProcessGroup, loadSpawn, spawnSpecOf } from '../../../lib/subprocess/index.ts';
import type { Launch } from '../operating-system.ts';

const KILL_GRACE_MS = 1_000;
/** Time for the last output of a command that has exited. A daemon in the background may keep the pipe open. */
const DRAIN_MS = 100;
const MAX_READ_BYTES = 64 * 1024;

/**
 * Runs the command given as its arguments, and writes its exit code to descriptor 3. The first 64 KiB of output go to
 * standard output and the rest is discarded, so that a daemon in the foreground never fills a disk. The pipeline
 * outlives confetd, so the daemon never gets SIGPIPE.
 */
const SCRIPT =
  '{ "$@" 3>&-; echo $? >&3; } 2>&1 | { exec 3>&-; dd bs=4096 count=16 2>/dev/null; exec cat >/dev/null; }';

/** The real {@link Launch}. */
export function launcher(clock: Clock): Launch {
  return async (command, context) => {
    const { argv, env } = spawnSpecOf(command, undefined, context);
    const output = await openMemoryFile('confetd-start-output');
    const status = await openMemoryFile('confetd-start-status');
    const spawn = await loadSpawn();
    const { child, failure } = spawn(['/bin/sh', '-c', SCRIPT, 'confetd-start', ...argv], {
      detached: true,
      env,
      // Any descriptor works, but the types know only those up to 9.
      stdio: ['ignore', output.fd as 1, 'ignore', status.fd as 3],
    });
    const drained = new Promise<void>((resolve) => child.once('exit', () => resolve()));
    child.unref();
    return {
      async poll() {
        if (child.pid === undefined) return { exitCode: 127, output: messageOf(await failure()) };
        const code = await readText(status);
        if (code === '') return { exitCode: undefined, output: await readText(output) };
        await withTimeout(clock, DRAIN_MS, drained);
        return { exitCode: Number(code), output: await readText(output) };
      },
      async terminate() {
        if (child.pid !== undefined) await killProcessGroup(child.pid, KILL_GRACE_MS, clock);
      },
      async close() {
        await Promise.all([output.close(), status.close()]);
      },
    };
  };
}

async function readText(file: FileHandle): Promise<string> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(MAX_READ_BYTES), 0, MAX_READ_BYTES, 0);
  return buffer.toString('utf8', 0, bytesRead);
}
