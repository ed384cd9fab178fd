import { fstatSync } from 'node:fs';
import type { Log } from '../io/log.ts';

/** The priorities of syslog(3). */
const PRIORITIES: Readonly<Record<keyof Log, number>> = { debug: 7, info: 6, warn: 4, error: 3 };

/**
 * Returns a function that prepares a log entry for a file descriptor. If that leads to systemd's journal, each line
 * begins with its priority, which journald removes: see sd-daemon(3).
 */
export function journalFormat(
  fd: number,
  journalStream = process.env.JOURNAL_STREAM,
): (text: string, level: keyof Log) => string {
  if (!isJournal(fd, journalStream)) return (text) => text;
  return (text, level) => text.replace(/[^\n]+/g, `<${PRIORITIES[level]}>$&`);
}

/** Whether a file descriptor leads to systemd's journal. */
export function isJournal(fd: number, journalStream = process.env.JOURNAL_STREAM): boolean {
  return journalStream !== undefined && journalStream === streamId(fd);
}

/** The variable is inherited even if the output is redirected, so it names the stream that it applies to. */
function streamId(fd: number): string {
  const { dev, ino } = fstatSync(fd, { bigint: true });
  return `${dev}:${ino}`;
}
