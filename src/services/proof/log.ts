import { withoutVolatile } from '../../lib/text/index.ts';
import { readJournal } from '../os/log-tail.ts';
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import { findMatches } from '../recipe/regex-search.ts';
import type { Proof, ServiceSpec } from '../types.ts';
import type { PollResult, ProofStrategy } from './strategy.ts';

const MAX_JOURNAL_LINES = 1_000;
const RECENT_BYTES = 1 << 20;
/** How far back the last load is looked for in a log file, and in its rotated predecessor. */
const HISTORY_BYTES = 16 << 20;
/** The start time of a process is known only roughly. */
const START_MARGIN_MS = 1_000;
/** The files in which syslog collects the lines of all programs. Any account can log there under any name. */
const SHARED_LOG = /^\/var\/log\/(?:syslog|messages|daemon\.log)$/;

/** A line of a log that one of the patterns of a proof matches. */
interface LogEntry {
  readonly type: 'loaded' | 'error';
  readonly text: string;
}

/**
 * The errors that a service logged when it loaded its files earlier. A log doesn't show where one load ends and the next
 * begins: some services log them before the line that says that they have loaded the files, and others after it. But
 * the same error is always on the same side of that line, so it is looked for only there.
 */
class EarlierErrors {
  /** The errors before the first `loaded` line, between each two, and after the last. */
  readonly #sections: Set<string>[] = [new Set()];

  constructor(entries: readonly LogEntry[]) {
    for (const { type, text } of entries) {
      if (type === 'loaded') this.#sections.push(new Set());
      else this.#sections.at(-1)?.add(withoutVolatile(text));
    }
  }

  /** Whether the service logged an error at its last load, or at all loads that the log shows. */
  has(error: string, side: 'before' | 'after', at: 'last' | 'all'): boolean {
    const loads = side === 'before' ? this.#sections.slice(0, -1) : this.#sections.slice(1);
    const examined = at === 'last' ? loads.slice(-1) : loads;
    const text = withoutVolatile(error);
    return examined.length > 0 && examined.every((errors) => errors.has(text));
  }
}

/** The errors of earlier loads in each log of a service. One of them may have errors that the other never gets. */
type ErrorsByLog = Readonly<Record<'file' | 'journal', EarlierErrors>>;

const NO_HISTORY: ErrorsByLog = { file: new EarlierErrors([]), journal: new EarlierErrors([]) };

/**
 * Verifies the reload of a service that logs whether it has loaded a new configuration. Both its log file and its
 * journal are read: a file that syslog writes lacks the lines that a rule discards, and those that journald drops while
 * syslog's socket is full. A shared file is ignored if the journal shows the service's loads, because only the unit's
 * processes can write to that.
 */
export function logStrategy(
  proof: Proof & { type: 'log' },
  spec: ServiceSpec,
  os: OperatingSystem,
): ProofStrategy {
  const journal = (sinceMs: number): Promise<string> => readJournal(spec, os, sinceMs, MAX_JOURNAL_LINES);
  /** Returns the log file to read, or '' for none. An earlier process may have logged elsewhere than `main` does. */
  const selectFile = async (main: ProcessInfo | undefined): Promise<string> => {
    const { logFile = '' } = spec;
    if (!SHARED_LOG.test(logFile)) return logFile;
    const sinceMs =
      main === undefined ? 0 : os.clock.wallMs() - (await os.processes.ageMs(main)) - START_MARGIN_MS;
    return showsLoad(findEntries(await journal(sinceMs), proof)) ? '' : logFile;
  };
  /**
   * An open file isn't required: syslog writes the logs of some services, and others open theirs only to write a line.
   */
  const writesLog = async ({ pid }: ProcessInfo, logFile: string, recent: string): Promise<boolean> =>
    (await os.processes.hasOpen(pid, logFile)) ||
    findMatches(recent, proof.loaded).length > 0 ||
    findMatches(await journal(0), proof.loaded).length > 0;
  /** `recent` is the end of the log file, which is enough if it shows a load. A log that shows none gets the other's errors. */
  const readHistory = async (logFile: string, recent: string): Promise<ErrorsByLog> => {
    let inFile = findEntries(recent, proof);
    if (logFile !== '' && !showsLoad(inFile)) inFile = await readEntries(logFile, proof, os);
    if (logFile !== '' && !showsLoad(inFile))
      inFile = [...(await readEntries(`${logFile}.1`, proof, os).catch(() => [])), ...inFile];
    const inJournal = findEntries(await journal(0), proof);
    return {
      file: new EarlierErrors(showsLoad(inFile) ? inFile : inJournal),
      journal: new EarlierErrors(showsLoad(inJournal) ? inJournal : inFile),
    };
  };
  /** As of the last change, when the service had last loaded the files that a rollback restores. */
  let beforeChange = NO_HISTORY;
  return {
    async captureBaseline(before, _signal, change) {
      const logFile = await selectFile(before);
      if (logFile === '' && !(spec.unit !== undefined && (await os.hasSystemd())))
        throw new Error('it has no log_file');
      let position = await os.files.size(logFile);
      const sinceMs = os.clock.wallMs();
      const recent = await os.files.lines(logFile, Math.max(0, position - RECENT_BYTES));
      if (before !== undefined && !(await writesLog(before, logFile, recent.text)))
        throw new Error(`it doesn't write to ${logFile || "systemd's journal"}: set its log_file`);
      const earlier = proof.refused === undefined ? NO_HISTORY : await readHistory(logFile, recent.text);
      // Otherwise the last load may have been that of the new files.
      const isFirst = change?.purpose !== 'rollback' && change?.isResumed !== true;
      if (isFirst) beforeChange = earlier;
      const startSearch = (log: keyof ErrorsByLog): LoadSearch =>
        new LoadSearch(
          (error, side) =>
            earlier[log].has(error, side, isFirst ? 'last' : 'all') ||
            (change?.purpose === 'rollback' && beforeChange[log].has(error, side, 'last')),
        );
      const inFile = startSearch('file');
      let hasLines = false;
      return async (_main, signal) => {
        while (!signal.aborted) {
          const { text, end } = await os.files.lines(logFile, position);
          position = end;
          if (text === '') break;
          hasLines = true;
          inFile.add(findEntries(text, proof));
        }
        if (inFile.failure !== undefined) return report('rejected', inFile.failure);
        // The journal is read from the same point each time.
        const inJournal = startSearch('journal');
        inJournal.add(findEntries(await journal(sinceMs), proof));
        // A service that logs only to its file still has its standard error in the journal, without a history
        // to compare it with.
        const isJournalUsed = !hasLines || inJournal.success !== undefined;
        if (isJournalUsed && inJournal.failure !== undefined) return report('rejected', inJournal.failure);
        const success = inFile.success ?? inJournal.success;
        if (success !== undefined) return report('active', success);
        return { state: 'pending', reason: 'it reports no new configuration in its log' };
      };
    },
  };
}

/** Finds the first load and the first new error in the entries of one log. */
class LoadSearch {
  success: string | undefined;
  failure: string | undefined;
  readonly #isOld: IsOldError;

  constructor(isOld: IsOldError) {
    this.#isOld = isOld;
  }

  add(entries: readonly LogEntry[]): void {
    for (const { type, text } of entries) {
      if (type === 'loaded') this.success ??= text;
      else if (!this.#isOld(text, this.success === undefined ? 'before' : 'after')) this.failure ??= text;
    }
  }
}

/** `side` says whether the error comes before or after the line of the load. */
type IsOldError = (error: string, side: 'before' | 'after') => boolean;

function report(state: 'active' | 'rejected', line: string): PollResult {
  return { state, reason: 'it reports', quote: `"${line}"` };
}

function showsLoad(entries: readonly LogEntry[]): boolean {
  return entries.some(({ type }) => type === 'loaded');
}

/** The entries of a log, in its order. */
function findEntries(log: string, { loaded, refused }: Proof & { type: 'log' }): readonly LogEntry[] {
  const find = (type: LogEntry['type'], pattern: string | undefined) =>
    (pattern === undefined ? [] : findMatches(log, pattern)).map((match) => ({
      type,
      text: match[1] ?? match[0],
      index: match.index,
    }));
  return [...find('error', refused), ...find('loaded', loaded)].sort((a, b) => a.index - b.index);
}

async function readEntries(
  path: string,
  proof: Proof & { type: 'log' },
  { files }: OperatingSystem,
): Promise<readonly LogEntry[]> {
  const size = await files.size(path);
  const chunks: (readonly LogEntry[])[] = [];
  for (let position = Math.max(0, size - HISTORY_BYTES); position < size;) {
    const { text, end } = await files.lines(path, position);
    if (end <= position) break;
    chunks.push(findEntries(text, proof));
    position = end;
  }
  return chunks.flat();
}
