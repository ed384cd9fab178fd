import type { Config } from '../../config/index.ts';
import type { Log } from '../../lib/io/index.ts';
import { logToStderr, pinoLog, textLog } from '../../lib/log/index.ts';
import { DISCARDED_TEXT } from '../../lib/text/index.ts';

/** The log of a command that runs once, on standard error. */
export async function commandLog({ flags, logLevel }: Pick<Config, 'flags' | 'logLevel'>): Promise<Log> {
  return flags['log-format'] === 'json'
    ? await pinoLog(logLevel, logToStderr)
    : textLog(logLevel, logToStderr);
}

/** Makes the hints to `--reveal` say where it belongs, because a flag after `--` would go to the user's command. */
export function withRevealBeforeCommand(log: Log): Log {
  const hint = DISCARDED_TEXT.replace('--reveal', '--reveal before the --');
  const writer =
    (level: keyof Log): Log[keyof Log] =>
    (fields, message) =>
      log[level](fields, message.replaceAll(DISCARDED_TEXT, hint));
  return { debug: writer('debug'), info: writer('info'), warn: writer('warn'), error: writer('error') };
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
