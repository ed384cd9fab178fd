import { inspect } from 'node:util';
import { maskCredentials } from '../credentials/protection.ts';
import type { Log, LogLevel } from '../io/log.ts';
import { printableJson } from '../text/printable.ts';

const PINO_LEVELS: Readonly<Record<number, keyof Log>> = { 20: 'debug', 30: 'info', 40: 'warn', 50: 'error' };

/** Writes each entry as a line of JSON. pino is loaded only now, so that a process that logs text starts faster. */
export async function pinoLog(
  level: LogLevel,
  write: (line: string, level: keyof Log) => void,
): Promise<Log> {
  const { pino, stdTimeFunctions } = await import('pino');
  const options = {
    level,
    base: { pid: process.pid },
    timestamp: stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
  };
  // pino sets `lastLevel` before each write, on a stream with this symbol.
  const stream = {
    [Symbol.for('pino.metadata')]: true,
    lastLevel: 0,
    write: (line: string) => write(printableJson(maskStrings(line)), PINO_LEVELS[stream.lastLevel] ?? 'info'),
  };
  return pino<never>(options, stream);
}

/** Masks the string values of a line of JSON, in which a credential's quotes and backslashes are escaped. */
function maskStrings(line: string): string {
  return line.replace(/"[^"\\]*(?:\\.[^"\\]*)*"(:?)/g, (text, colon) =>
    colon ? text : JSON.stringify(maskCredentials(JSON.parse(text))),
  );
}

/** Logs what libraries print with `console.error`, so that every line has the log's format. */
export function logConsoleErrors(log: Log, to: Pick<Console, 'error'> = console): void {
  to.error = (...values: unknown[]) =>
    log.error({}, values.map((value) => (typeof value === 'string' ? value : inspect(value))).join(' '));
}
