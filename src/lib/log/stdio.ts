import { maskCredentials } from '../credentials/protection.ts';
import type { Log } from '../io/log.ts';
import { printable } from '../text/printable.ts';
import { journalFormat } from './journal.ts';

/**
 * Writes to standard output. A string is a message, whose control characters are replaced. A buffer is written as it
 * is: data that the user asked for, or text that was filtered before it got colors.
 */
export function writeStdout(output: string | Buffer): void {
  process.stdout.write(typeof output === 'string' ? printable(output) : output);
}

/** Like {@link writeStdout}, for standard error. Also masks this process's credentials in a message. */
export function writeStderr(output: string | Buffer): void {
  process.stderr.write(typeof output === 'string' ? printable(maskCredentials(output)) : output);
}

/** Like {@link writeStderr}, for a message that has a priority in systemd's journal. */
export function logToStderr(message: string, level: keyof Log): void {
  writeStderr(journalFormat(2)(message, level));
}

/**
 * Lets a command finish, and keep its exit code, if the reader closes its output early, as in `confetd validate | head`.
 * Any other failure to write to standard output exits with 1.
 */
export function ignoreClosedPipes(): void {
  process.stderr.on('error', () => {});
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') return;
    writeStderr(`confetd: can't write the output: ${error.message}\n`);
    process.exit(1);
  });
}
