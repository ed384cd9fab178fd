import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { raise } from '../../lib/linux/index.ts';
import { writeStderr } from '../../lib/log/index.ts';

/** Lines that were typed or pasted before their prompt appeared. */
const typedAhead: string[] = [];

/** Prompts on the terminal and reads a line without echoing it. Ctrl-C terminates the process, and Ctrl-D returns ''. */
export function promptSecret(prompt: string): Promise<string> {
  const buffered = typedAhead.shift();
  if (buffered !== undefined) {
    writeStderr(`${prompt}\n`);
    return Promise.resolve(buffered);
  }
  // readline echoes what is typed to its output.
  const discard = new Writable({ write: (_chunk, _encoding, done) => done() });
  const terminal = createInterface({ input: process.stdin, output: discard, terminal: true });
  // The prompt comes after createInterface, which turns the terminal's own echo off.
  writeStderr(prompt);
  return new Promise((resolve) => {
    terminal.on('line', (line) => {
      typedAhead.push(line);
      // The same chunk of input may contain more lines.
      setImmediate(() => terminal.close());
    });
    terminal.once('SIGINT', () => {
      terminal.close();
      raise('SIGINT');
    });
    terminal.once('close', () => {
      writeStderr('\n');
      resolve(typedAhead.shift() ?? '');
    });
  });
}
