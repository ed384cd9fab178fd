import { constants, open } from 'node:fs/promises';
import type { CommandSpec } from './types.js';

/** Linux reads no more of a script's first line. */
const MAX_LINE_BYTES = 256;

/**
 * For a command that wasn't found: says so if it begins with the path of a script whose lines end with CRLF. The system
 * takes the CR for a part of the interpreter's name, and reports that the script doesn't exist.
 */
export async function crlfScript(
  command: CommandSpec,
): Promise<{ readonly program: string; readonly error: string } | undefined> {
  const [program = ''] = typeof command === 'string' ? command.trim().split(/\s/) : command;
  if (!program.includes('/')) return undefined;
  const start = await readStart(program).catch(() => '');
  if (!/^#!.*\r\n/.test(start)) return undefined;
  return { program, error: 'its lines end with CRLF: save the script with LF' };
}

async function readStart(path: string): Promise<string> {
  // Without O_NONBLOCK, opening a named pipe would block until it has a writer.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(MAX_LINE_BYTES), 0, MAX_LINE_BYTES, 0);
    return buffer.toString('latin1', 0, bytesRead);
  } finally {
    await file.close();
  }
}
