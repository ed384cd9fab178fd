import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { writeStderr } from '../../lib/node/index.js';

/** Lines that were typed or pasted before their question was asked. */
const typedAhead: string[] = [];

/** Asks a question on the terminal; the answer isn't echoed. Ctrl-C ends the process, and Ctrl-D is an empty answer. */
export function askSecret(question: string): Promise<string> {
  const known = typedAhead.shift();
  if (known !== undefined) {
    writeStderr(`${question}\n`);
    return Promise.resolve(known);
  }
  // readline echoes what is typed to its output.
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  const terminal = createInterface({ input: process.stdin, output: nowhere, terminal: true });
  // Only now is the terminal's own echo off.
  writeStderr(question);
  return new Promise((resolve) => {
    terminal.on('line', (line) => {
      typedAhead.push(line);
      // The same chunk of input may contain more lines.
      setImmediate(() => terminal.close());
    });
    terminal.once('SIGINT', () => {
      terminal.close();
      process.kill(process.pid, 'SIGINT');
    });
    terminal.once('close', () => {
      writeStderr('\n');
      resolve(typedAhead.shift() ?? '');
    });
  });
}
