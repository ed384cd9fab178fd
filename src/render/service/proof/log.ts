import type { Host, ProcessInfo } from '../host.js';
import { readJournal } from '../log-tail.js';
import { findMatches } from '../regex-search.js';
import type { Proof, ServiceSpec } from '../types.js';
import type { ProofStrategy } from './strategy.js';

const MAX_JOURNAL_LINES = 1_000;
const RECENT_BYTES = 1 << 20;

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
  return {
    async captureBaseline(before) {
      if (logFile === '' && !(spec.unit !== undefined && (await host.hasSystemd())))
        throw new Error('it has no log_file');
      let position = await host.files.size(logFile);
      const sinceMs = host.clock.wallMs();
      const recent = await host.files.lines(logFile, Math.max(0, position - RECENT_BYTES));
      if (before !== undefined && !(await writesLog(before, recent.text)))
        throw new Error(`it doesn't write to ${logFile || "systemd's journal"}: set its log_file`);
      let hasLines = false;
      let failure: RegExpExecArray | undefined;
      let success: RegExpExecArray | undefined;
      const search = (text: string): void => {
        if (proof.refused !== undefined) failure ??= findMatches(text, proof.refused)[0];
        success ??= findMatches(text, proof.loaded)[0];
      };
      return async (_main, signal) => {
        while (!signal.aborted) {
          const { text, end } = await host.files.lines(logFile, position);
          position = end;
          if (text === '') break;
          hasLines = true;
          search(text);
        }
        if (!hasLines) search(await journal(sinceMs));
        if (failure)
          return { state: 'rejected', reason: 'it reports', quote: `"${failure[1] ?? failure[0]}"` };
        if (success) return { state: 'active', reason: 'it reports', quote: `"${success[1] ?? success[0]}"` };
        return { state: 'pending', reason: 'it reports no new configuration in its log' };
      };
    },
  };
}
