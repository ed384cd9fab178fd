import type { Log, LogLevel } from '../../lib/io/index.js';
import { jsonLog, logDestination, textLog, writeStderr } from '../../lib/node/index.js';
import type { Config } from './config.js';

/** Logs to `outputs` for a daemon; see {@link logDestination}. */
export function daemonTextLog(level: LogLevel, outputs: readonly string[]): Log {
  const destination = logDestination(outputs);
  return textLog(level, (line) => destination.write(line), { isDaemon: true });
}

/** Logs to standard error without loading a logging library, which would slow down a one-shot run. */
export function plainLog({ flags, logLevel }: Pick<Config, 'flags' | 'logLevel'>): Log {
  return flags['log-format'] === 'json' ? jsonLog(logLevel, writeStderr) : textLog(logLevel, writeStderr);
}
