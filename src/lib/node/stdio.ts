import { printable } from '../text/printable.js';

/**
 * Writes to standard output. A string is a message, whose control characters are replaced. A buffer is written as it
 * is: data that the user asked for, or text that was filtered before it got colors.
 */
export function writeStdout(output: string | Buffer): void {
  process.stdout.write(typeof output === 'string' ? printable(output) : output);
}

/** Writes a message to standard error, with its control characters replaced. */
export function writeStderr(message: string): void {
  process.stderr.write(printable(message));
}
