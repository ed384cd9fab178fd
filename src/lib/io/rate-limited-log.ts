import type { Clock } from './clock.ts';
import { type Log, logTo } from './log.ts';

const WINDOW_MS = 60_000;
/** Number of identical lines per minute; the last one says that further ones are suppressed. */
const MAX_REPEATS = 5;
/** Number of different lines per minute; further ones aren't logged either. */
const MAX_DISTINCT_LINES = 1_000;

/**
 * Wraps a log for events that remote parties can trigger repeatedly, such as a peer that connects and fails many times
 * a second: only the first few identical lines in a minute keep their level, and the rest are logged at debug level.
 */
export function rateLimitedLog(log: Log, clock: Clock): Log {
  const counts = new Map<string, number>();
  let endMs = 0;
  return logTo((level, fields, message) => {
    if (level === 'debug') return log.debug(fields, message);
    const nowMs = clock.monotonicMs();
    if (nowMs >= endMs) {
      counts.clear();
      endMs = nowMs + WINDOW_MS;
    }
    const line = [message, ...Object.values(fields)].join(' ');
    const count = (counts.get(line) ?? 0) + 1;
    if (count > MAX_REPEATS || (count === 1 && counts.size >= MAX_DISTINCT_LINES))
      return log.debug(fields, message);
    counts.set(line, count);
    log[level](
      fields,
      count < MAX_REPEATS ? message : `${message} (repeated; suppressed for up to a minute)`,
    );
  });
}
