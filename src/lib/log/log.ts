import { inspect } from 'node:util';
import type { Log, LogLevel } from '../io/log.js';
import { printableData, printableJson } from '../text/printable.js';
import { logDestination } from './log-destination.js';
import { writeStderr } from './stdio.js';

const PINO_LEVELS: Readonly<Record<number, keyof Log>> = { 20: 'debug', 30: 'info', 40: 'warn', 50: 'error' };

/** Logs JSON lines to `outputs` (see {@link logDestination}), or readable lines to a terminal. */
export async function createLog(level: LogLevel, outputs: readonly string[] | 'terminal'): Promise<Log> {
  // A daemon that logs text doesn't load it.
  const { pino, stdTimeFunctions } = await import('pino');
  const options = {
    level,
    base: { pid: process.pid },
    timestamp: stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
  };
  if (outputs !== 'terminal') {
    const destination = logDestination(outputs);
    // pino sets `lastLevel` before each write, on a stream with this symbol.
    const stream = {
      [Symbol.for('pino.metadata')]: true,
      lastLevel: 0,
      write: (line: string) =>
        destination.write(printableJson(line), PINO_LEVELS[stream.lastLevel] ?? 'info'),
    };
    return pino<never>(options, stream);
  }
  const { default: pretty } = await import('pino-pretty');
  const format = pretty.prettyFactory({
    ignore: 'pid',
    translateTime: 'HH:MM:ss.l',
    singleLine: true,
  });
  // pino-pretty decodes the escapes of JSON, so the values themselves are filtered.
  return pino<never>(options, {
    write: (line) => writeStderr(Buffer.from(format(printableData(JSON.parse(line))))),
  });
}

/**
 * Logs what libraries print with `console.error`, so that every line has the log's format. The exception is a full disk,
 * which the store reports itself: lmdb prints it, after its C code has left a line of standard error unfinished.
 */
export function logConsoleErrors(
  log: Log,
  to: Pick<Console, 'error'> = console,
  stderr: { write(text: string): unknown } = process.stderr,
): void {
  to.error = (...values: unknown[]) => {
    if (values.some(isFullDisk)) stderr.write('\n');
    else log.error({}, values.map((value) => (typeof value === 'string' ? value : inspect(value))).join(' '));
  };
}

/** lmdb's errors have the number of the system's error as their code. */
const ENOSPC = 28;

function isFullDisk(value: unknown): boolean {
  return value instanceof Error && 'code' in value && value.code === ENOSPC;
}
