import type { CommandResult } from '../../../lib/subprocess/index.ts';

/** The exit code of a shell for a program that it may not execute. */
const NOT_EXECUTABLE = 126;

/**
 * Whether a program has given up because the system denied it something, such as its PID file or port 80. Only the end
 * of its output counts: nginx also reports a log that it can't open, and then goes on to find a real error.
 */
export function wasDenied(result: CommandResult): boolean {
  return endsWith(result, /Permission denied|Operation not permitted/i);
}

/** Like {@link wasDenied}, for root, which has only a few capabilities in the sandbox. */
export function lacksCapability(result: CommandResult): boolean {
  return endsWith(result, /Operation not permitted/i);
}

function endsWith({ exit, output }: CommandResult, error: RegExp): boolean {
  if (exit.type !== 'exited' || exit.code === 0 || exit.code === NOT_EXECUTABLE) return false;
  return error.test(output.trimEnd().split('\n').slice(-2).join('\n'));
}

export function wasNotExecutable({ exit }: CommandResult): boolean {
  return exit.type === 'notExecutable' || (exit.type === 'exited' && exit.code === NOT_EXECUTABLE);
}
