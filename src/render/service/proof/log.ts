import type { Host, ProcessInfo } from '../host.js';
import { readJournal } from '../log-tail.js';
import { findMatches } from '../regex-search.js';
import type { Proof, ServiceSpec } from '../types.js';
import { EarlierErrors, findEntries, type LogEntry } from './earlier-errors.js';
import type { ProofStrategy } from './strategy.js';

const MAX_JOURNAL_LINES = 1_000;
const RECENT_BYTES = 1 << 20;
/** How far back the last load is looked for in a log file, and in its rotated predecessor. */
const HISTORY_BYTES = 16 << 20;

/** Verifies the reload of a service that logs whether it has loaded a new configuration. */
export function logStrategy(proof: Proof & { type: 'log' }, spec: ServiceSpec, host: Host): ProofStrategy {
  const { logFile = '' } = spec;
  const journal = (sinceMs: number): Promise<string> => readJournal(spec, host, sinceMs, MAX_JOURNAL_LINES);
  /**
   * An open file isn't required: syslog writes the logs of some services, and others open theirs only to write a line.
   */
  const writesLog = async ({ pid }: ProcessInfo, recent: string): Promise<boolean> =>
    (await host.processes.hasOpen(pid, logFile)) ||
    findMatches(recent || (await journal(0)), proof.loaded).length > 0;
  /** The entries up to now. `recent` is the end of the log file, which is enough if it shows a load. */
  const readHistory = async (recent: string): Promise<readonly LogEntry[]> => {
    const showsLoad = (entries: readonly LogEntry[]): boolean =>
      entries.some(({ type }) => type === 'loaded');
    let entries = findEntries(recent, proof);
    if (logFile !== '' && !showsLoad(entries)) entries = await readEntries(logFile, proof, host);
    if (logFile !== '' && !showsLoad(entries))
      entries = [...(await readEntries(`${logFile}.1`, proof, host).catch(() => [])), ...entries];
    return showsLoad(entries) ? entries : findEntries(await journal(0), proof);
  };
  /** As of the last change, when the service had last loaded the files that a rollback restores. */
  let beforeChange = new EarlierErrors([]);
  return {
    async captureBaseline(before, _signal, change) {
      if (logFile === '' && !(spec.unit !== undefined && (await host.hasSystemd())))
        throw new Error('it has no log_file');
      let position = await host.files.size(logFile);
      const sinceMs = host.clock.wallMs();
      const recent = await host.files.lines(logFile, Math.max(0, position - RECENT_BYTES));
      if (before !== undefined && !(await writesLog(before, recent.text)))
        throw new Error(`it doesn't write to ${logFile || "systemd's journal"}: set its log_file`);
      const earlier = new EarlierErrors(proof.refused === undefined ? [] : await readHistory(recent.text));
      // Otherwise the last load may have been that of the new files.
      const isFirst = change?.purpose !== 'rollback' && change?.isResumed !== true;
      if (isFirst) beforeChange = earlier;
      const isOld = (error: string, side: 'before' | 'after'): boolean =>
        earlier.has(error, side, isFirst ? 'last' : 'all') ||
        (change?.purpose === 'rollback' && beforeChange.has(error, side, 'last'));
      let hasLines = false;
      let failure: string | undefined;
      let success: string | undefined;
      const search = (log: string): void => {
        for (const { type, text } of findEntries(log, proof)) {
          if (type === 'loaded') success ??= text;
          else if (!isOld(text, success === undefined ? 'before' : 'after')) failure ??= text;
        }
      };
      return async (_main, signal) => {
        while (!signal.aborted) {
          const { text, end } = await host.files.lines(logFile, position);
          position = end;
          if (text === '') break;
          hasLines = true;
          search(text);
        }
        if (!hasLines) {
          // The journal is read from the same point each time.
          const log = await journal(sinceMs);
          if (log !== '') success = undefined;
          search(log);
        }
        if (failure !== undefined) return { state: 'rejected', reason: 'it reports', quote: `"${failure}"` };
        if (success !== undefined) return { state: 'active', reason: 'it reports', quote: `"${success}"` };
        return { state: 'pending', reason: 'it reports no new configuration in its log' };
      };
    },
  };
}

async function readEntries(
  path: string,
  proof: Proof & { type: 'log' },
  { files }: Host,
): Promise<readonly LogEntry[]> {
  const size = await files.size(path);
  const chunks: (readonly LogEntry[])[] = [];
  for (let position = Math.max(0, size - HISTORY_BYTES); position < size; ) {
    const { text, end } = await files.lines(path, position);
    if (end <= position) break;
    chunks.push(findEntries(text, proof));
    position = end;
  }
  return chunks.flat();
}
