import { lastLinesOf } from '../../lib/text/index.ts';
import type { ServiceSpec } from '../types.ts';
import type { OperatingSystem } from './operating-system.ts';

const MAX_LINES = 20;
/** More are read than kept, because each line of a stack trace is an entry of the journal. */
const MAX_JOURNAL_LINES = 200;
const JOURNAL_TIMEOUT_MS = 5_000;

/** What a service has logged since an activation began, or since its last start in that activation. */
export interface LogTail {
  /** Forgets the lines so far. Called before a start, so that the old process's shutdown doesn't pass for its failure. */
  mark(): Promise<void>;
  /**
   * Reads the last lines of the log file, or else of the journal. A start may fail before the service opens its log file,
   * so after such a failure, the unit's standard output and error follow the lines of that file.
   */
  read(hasFailedStart: boolean): Promise<string>;
}

/** Remembers the current end of a service's log file or journal. */
export async function markLogEnd(spec: ServiceSpec, os: OperatingSystem): Promise<LogTail> {
  const { logFile = '' } = spec;
  const findEnd = async () => ({ size: await os.files.size(logFile), atMs: os.clock.wallMs() });
  let end = await findEnd();
  const journal = (...matches: string[]) => readJournal(spec, os, end.atMs, MAX_JOURNAL_LINES, matches);
  return {
    async mark() {
      // An error must not keep a service that has just been stopped from being started.
      end = await findEnd().catch(() => end);
    },
    async read(hasFailedStart) {
      const logged = await os.files.tail(logFile, end.size);
      if (logged === '') return lastDistinctLines(await journal());
      return lastDistinctLines(
        hasFailedStart ? `${logged.trimEnd()}\n${await journal('_TRANSPORT=stdout')}` : logged,
      );
    },
  };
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
  matches: readonly string[] = [],
): Promise<string> {
  if (unit === undefined || !(await os.hasSystemd())) return '';
  const range = [`--since=@${(sinceMs / 1000).toFixed(3)}`, `--lines=${maxLines}`];
  const journal = await os.run(
    ['journalctl', `--unit=${unit}`, ...range, '--output=cat', '--no-pager', '--quiet', ...matches],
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
