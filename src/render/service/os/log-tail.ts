import { lastLinesOf } from '../../../lib/text/index.js';
import type { ServiceSpec } from '../types.js';
import type { OperatingSystem } from './operating-system.js';

const MAX_LINES = 20;
/** More are read than kept, because each line of a stack trace is an entry of the journal. */
const MAX_JOURNAL_LINES = 200;
const JOURNAL_TIMEOUT_MS = 5_000;

/** Reads the last lines that a service has logged since {@link markLogEnd}. */
type ReadLogTail = () => Promise<string>;

/** Remembers the current end of a service's log file or journal. */
export async function markLogEnd(spec: ServiceSpec, os: OperatingSystem): Promise<ReadLogTail> {
  const { logFile = '' } = spec;
  const end = await os.files.size(logFile);
  const sinceMs = os.clock.wallMs();
  return async () =>
    lastDistinctLines(
      (await os.files.tail(logFile, end)) || (await readJournal(spec, os, sinceMs, MAX_JOURNAL_LINES)),
    );
}

/** Whether the beginning of an output may be missing, because only the last lines of a log are kept. */
export function mayBeCut(output: string): boolean {
  return output.split('\n').length >= MAX_LINES;
}

/** Reads the journal of a service's unit since `sinceMs` (Unix time); '' without a unit or without systemd. */
export async function readJournal(
  { unit }: ServiceSpec,
  os: OperatingSystem,
  sinceMs: number,
  maxLines: number,
): Promise<string> {
  if (unit === undefined || !(await os.hasSystemd())) return '';
  const range = [`--since=@${(sinceMs / 1000).toFixed(3)}`, `--lines=${maxLines}`];
  const journal = await os.run(
    ['journalctl', `--unit=${unit}`, ...range, '--output=cat', '--no-pager', '--quiet'],
    { timeoutMs: JOURNAL_TIMEOUT_MS },
  );
  return journal.ok ? journal.output : '';
}

/** Drops repeated lines: nginx tries to bind a port five times, and logs the same line each time. */
function lastDistinctLines(text: string): string {
  const lines = new Map<string, string>();
  for (const line of text.trimEnd().split('\n')) {
    const withoutTime = line.replace(/^[\d/:.,TZ+ -]+/, '');
    lines.delete(withoutTime);
    lines.set(withoutTime, line);
  }
  return lastLinesOf([...lines.values()], MAX_LINES).join('\n');
}
