import { originalError } from '../errors.ts';

/**
 * Structured logging with pino's method signatures. Secrets (tokens, values of keys, passwords) must never be logged.
 */
export interface Log {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}

function discard(): void {}

/** For tests, and for modules that run without a log. */
export const silentLog: Log = { debug: discard, info: discard, warn: discard, error: discard };

/** Whether entries of a level may be written. If not, a message that is expensive to make can be skipped. */
export function isLogged(log: Log, level: keyof Log): boolean {
  return log[level] !== discard;
}

/** Logs an exception that nothing has an explanation for, with the stack that a report of the bug needs. */
export function logUnexpected(log: Log, what: string, thrown: unknown): void {
  const error = originalError(thrown);
  log.error({ stack: error instanceof Error ? error.stack : undefined }, `${what}: ${String(error)}`);
}

/** The lowest level that is logged. */
export type LogLevel = keyof Log | 'silent';

const SEVERITY: Readonly<Record<LogLevel, number>> = { debug: 0, info: 1, warn: 2, error: 3, silent: 4 };

/** Returns a log that passes each entry of `minLevel` or above to `write`. */
export function logTo(
  write: (level: keyof Log, fields: object, message: string) => void,
  minLevel: LogLevel = 'debug',
): Log {
  const at = (level: keyof Log) =>
    SEVERITY[level] >= SEVERITY[minLevel]
      ? (fields: object, message: string): void => write(level, fields, message)
      : discard;
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}
