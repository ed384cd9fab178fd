import { openSync } from 'node:fs';
import { isatty } from 'node:tty';
import { ConfetdError, messageOf } from '../errors.ts';
import type { Log } from '../io/log.ts';
import { isJournal, journalFormat } from './journal.ts';
import { LineWriter } from './line-writer.ts';
import { writeStderr } from './stdio.ts';
import { terminalWriter } from './terminal.ts';

export interface LogDestination {
  /** Whether all outputs lead to systemd's journal. */
  readonly isJournal: boolean;
  write(line: string, level: keyof Log): void;
}

/**
 * Writes log lines to each of `outputs`: `default` or `stderr`, `stdout`, or the path of a file. Never blocks and never
 * fails, see {@link LineWriter}. Fails with `config` if a file can't be opened.
 */
export function logDestination(outputs: readonly string[]): LogDestination {
  const opened = outputs.map((output) => ({ output, fd: descriptorOf(output) }));
  const writers = opened.map(({ output, fd }) => {
    const format = journalFormat(fd);
    if (isatty(fd)) return { writer: terminalWriter(fd), format };
    const onError = (error: Error): void => {
      if (fd !== 2) writeStderr(`confetd: --log-outputs ${output}: ${messageOf(error)}\n`);
    };
    const writer = new LineWriter(fd, onError);
    process.on('exit', () => writer.end());
    return { writer, format };
  });
  return {
    isJournal: opened.every(({ fd }) => isJournal(fd)),
    write: (line, level) => {
      for (const { writer, format } of writers) writer.write(format(line, level));
    },
  };
}

function descriptorOf(output: string): number {
  if (output === 'default' || output === 'stderr') return 2;
  if (output === 'stdout') return 1;
  try {
    return openSync(output, 'a', 0o640);
  } catch (error) {
    throw new ConfetdError(
      'config',
      `--log-outputs ${output}: ${messageOf(error)}: expected stderr, stdout or the path of a file in an existing directory`,
      { cause: error },
    );
  }
}
