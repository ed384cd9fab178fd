import { constants } from 'node:os';
import type { Spawn } from './spawn.ts';

/** Nothing is written to its input, which the kernel closes when this process ends. */
const SCRIPT = 'read line; kill "-$1" "$2"';

/**
 * Starts a shell that sends `signal` to `target`, as kill(2) takes it, when this process ends, even by SIGKILL. Returns a
 * function that cancels that. Does nothing if no shell can be started.
 */
export function signalAtExit(spawn: Spawn, target: number, signal: NodeJS.Signals): () => void {
  const argv = [
    '/bin/sh',
    '-c',
    SCRIPT,
    'confetd-watchdog',
    String(constants.signals[signal]),
    String(target),
  ];
  const { child } = spawn(argv, { detached: true, env: {}, stdio: ['pipe', 'ignore', 'ignore'] });
  return () => {
    if (child.pid !== undefined) child.kill('SIGKILL');
  };
}
