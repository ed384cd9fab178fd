import type { Host } from './host.js';
import type { ServiceSpec } from './types.js';

const MAX_LINES = 20;
const JOURNAL_TIMEOUT_MS = 5_000;

/** Returns the last lines that a service has written since it was created. */
export type LastLines = () => Promise<string>;

/** Remembers where the log of a service ends now. */
export async function followLog(spec: ServiceSpec, host: Host): Promise<LastLines> {
  const { logFile = '' } = spec;
  const end = await host.files.size(logFile);
  const sinceMs = host.clock.wallMs();
  return async () =>
    lastLines((await host.files.tail(logFile, end)) || (await readJournal(spec, host, sinceMs, MAX_LINES)));
}

/** Reads what systemd has recorded of a service since a time. */
export async function readJournal(
  { unit }: ServiceSpec,
  host: Host,
  sinceMs: number,
  maxLines: number,
): Promise<string> {
  if (unit === undefined || !(await host.hasSystemd())) return '';
  const range = [`--since=@${(sinceMs / 1000).toFixed(3)}`, `--lines=${maxLines}`];
  const journal = await host.run(
    ['journalctl', `--unit=${unit}`, ...range, '--output=cat', '--no-pager', '--quiet'],
    { timeoutMs: JOURNAL_TIMEOUT_MS },
  );
  return journal.ok ? journal.output : '';
}

/** Without repetitions: nginx tries to open a port five times, and writes the same line each time. */
function lastLines(text: string): string {
  const lines = new Map<string, string>();
  for (const line of text.trimEnd().split('\n')) {
    const withoutTime = line.replace(/^[\d/:.,TZ+ -]+/, '');
    lines.delete(withoutTime);
    lines.set(withoutTime, line);
  }
  return [...lines.values()].slice(-MAX_LINES).join('\n');
}
