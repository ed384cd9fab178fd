import { formatDuration } from '../../lib/index.ts';

/** Formats the time since `unixMs`, such as `3m2s`. */
export function formatAge(unixMs: number, nowMs: number): string {
  const seconds = Math.max(0, Math.round((nowMs - unixMs) / 1000));
  return formatDuration(seconds * 1000);
}

/** Formats a time, such as `2026-11-21T12:00:00Z`. */
export function formatTimestamp(unixMs: number): string {
  return new Date(unixMs).toISOString().replace(/\.\d+Z$/, 'Z');
}

/** Formats a latency, such as `1.7 ms`. */
export function formatMilliseconds(ms: number): string {
  return `${ms.toFixed(1)} ms`;
}

/** Formats how long something took, such as `1.7 ms` or `3.0 s`. */
export function formatTook(ms: number): string {
  return ms < 1000 ? formatMilliseconds(ms) : `${(ms / 1000).toFixed(1)} s`;
}

/** Formats a time in the local time zone, such as `2026-12-23 03:12:07`. */
export function localTime(unixMs: number): string {
  // Sweden writes dates as in ISO 8601.
  return new Date(unixMs).toLocaleString('sv-SE');
}
