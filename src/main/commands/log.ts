import type { Config } from '../../config/index.js';
import type { Log } from '../../lib/io/index.js';
import { logToStderr, pinoLog, textLog } from '../../lib/log/index.js';

/** The log of a command that runs once, on standard error. */
export async function commandLog({ flags, logLevel }: Pick<Config, 'flags' | 'logLevel'>): Promise<Log> {
  return flags['log-format'] === 'json'
    ? await pinoLog(logLevel, logToStderr)
    : textLog(logLevel, logToStderr);
}

/** A log that writes only warnings and errors, to standard error, without time or level. */
export function messageLog(): Log {
  const writer =
    (level: keyof Log) =>
    (fields: object, message: string): void => {
      const error = 'error' in fields && typeof fields.error === 'string' ? `: ${fields.error}` : '';
      logToStderr(`confetd: ${message}${error}\n`, level);
    };
  const silent = (): void => undefined;
  return { debug: silent, info: silent, warn: writer('warn'), error: writer('error') };
}
