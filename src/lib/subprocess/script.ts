import { closeSync, constants, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { defer } from '../defer.ts';
import { searchPath } from './environment.ts';
import type { CommandSpec } from './types.ts';

/** Linux reads no more of a script's first line. */
const MAX_LINE_BYTES = 256;

/**
 * For a command that wasn't found: says so if it begins with a script whose lines end with CRLF. The system takes the CR
 * for a part of the interpreter's name, and reports that the script doesn't exist. Synchronous, because a one-shot
 * starts its program while it exits.
 */
export function crlfScript(
  command: CommandSpec,
): { readonly program: string; readonly error: string } | undefined {
  const [program = ''] = typeof command === 'string' ? command.trim().split(/\s/) : command;
  const directories = program.includes('/') ? [''] : searchPath(process.env.PATH).split(':');
  let start: string | undefined;
  for (const directory of directories) start ??= readStart(join(directory, program));
  if (!/^#!.*\r\n/.test(start ?? '')) return undefined;
  return { program, error: 'its lines end with CRLF: save the script with LF' };
}

/** Returns undefined if the file can't be read. */
function readStart(path: string): string | undefined {
  try {
    // Without O_NONBLOCK, opening a named pipe would block until it has a writer.
    const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    using _ = defer(() => closeSync(file));
    const buffer = Buffer.alloc(MAX_LINE_BYTES);
    return buffer.toString('latin1', 0, readSync(file, buffer, 0, MAX_LINE_BYTES, 0));
  } catch {
    return undefined;
  }
}
