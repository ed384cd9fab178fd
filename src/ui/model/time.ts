const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/**
 * Formats a Unix time relative to now, such as "5 min ago". A time more than a minute in the future comes from a host
 * whose clock is ahead, and is shown as a clock time.
 */
export function relativeTime(timeMs: number, nowMs: number): string {
  const elapsedMs = nowMs - timeMs;
  if (elapsedMs < -MINUTE_MS) return `at ${clockTime(timeMs, nowMs)}`;
  if (elapsedMs < 10_000) return 'just now';
  if (elapsedMs < MINUTE_MS) return `${Math.floor(elapsedMs / 1_000)} s ago`;
  if (elapsedMs < HOUR_MS) return `${Math.floor(elapsedMs / MINUTE_MS)} min ago`;
  if (elapsedMs < DAY_MS) return `${Math.floor(elapsedMs / HOUR_MS)} h ago`;
  const days = Math.floor(elapsedMs / DAY_MS);
  return `${days} ${days === 1 ? 'day' : 'days'} ago`;
}

/** Cached, because creating a format takes a hundred times as long as using it. */
const formats = {
  minutes: new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit' }),
  seconds: new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit', second: '2-digit' }),
  weekday: new Intl.DateTimeFormat('en-GB', { weekday: 'short' }),
  day: new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' }),
};

/** Formats a Unix time with as much of the date as is needed to be unambiguous. */
export function clockTime(timeMs: number, nowMs: number): string {
  const date = new Date(timeMs);
  const today = new Date(nowMs);
  if (date.toDateString() === today.toDateString()) return formats.seconds.format(date);
  const [day, time] = [formats.day.format(date), formats.minutes.format(date)];
  if (Math.abs(nowMs - timeMs) < 6 * DAY_MS) return `${formats.weekday.format(date)} ${time}`;
  if (date.getFullYear() === today.getFullYear()) return `${day} ${time}`;
  return `${day} ${date.getFullYear()}`;
}
