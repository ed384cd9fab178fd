import { printableLine, truncated, withoutVolatile } from '../../../../../../lib/text/index.ts';
import type { CliDeps } from '../../../../invocation/deps.ts';

const MAX_LINES = 20;
const MAX_LINE_LENGTH = 1_000;
const MAX_CAUSES = 20;

export interface FollowLog {
  readonly info: (text: string) => void;
  readonly warn: (text: string) => void;
}

/** Prints messages of a bounded size: results on standard output, and problems on standard error. */
export function followLog(deps: Pick<CliDeps, 'stdout' | 'stderr'>): FollowLog {
  return { info: (text) => void deps.stdout(bounded(text)), warn: (text) => void deps.stderr(bounded(text)) };
}

function bounded(text: string): string {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  // The conclusion is at the end.
  if (lines.length > MAX_LINES) lines.splice(MAX_LINES / 2, lines.length - MAX_LINES, '…');
  return lines.map((line) => `${printableLine(truncated(line, MAX_LINE_LENGTH))}\n`).join('');
}

/** A problem of something that is retried. Each cause is logged once, until the problem has ended. */
export class RecurringProblem {
  readonly #log: FollowLog;
  #causes: readonly string[] = [];

  constructor(log: FollowLog) {
    this.#log = log;
  }

  /** Returns whether the cause is new. */
  report(text: string): boolean {
    const cause = withoutVolatile(text);
    if (this.#causes.includes(cause)) return false;
    this.#causes = [cause, ...this.#causes].slice(0, MAX_CAUSES);
    this.#log.warn(text);
    return true;
  }

  /** Logs `text` if there was a problem, and returns whether there was. */
  end(text?: string): boolean {
    if (this.#causes.length === 0) return false;
    this.#causes = [];
    if (text !== undefined) this.#log.warn(text);
    return true;
  }
}
