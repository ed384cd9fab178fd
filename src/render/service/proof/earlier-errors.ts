import { withoutVolatile } from '../../../lib/text/index.js';
import { findMatches } from '../recipe/regex-search.js';
import type { Proof } from '../types.js';

/** A line of a log that one of the patterns of a proof matches. */
export interface LogEntry {
  readonly type: 'loaded' | 'error';
  readonly text: string;
}

/** The entries of a log, in its order. */
export function findEntries(log: string, { loaded, refused }: Proof & { type: 'log' }): readonly LogEntry[] {
  const find = (type: LogEntry['type'], pattern: string | undefined) =>
    (pattern === undefined ? [] : findMatches(log, pattern)).map((match) => ({
      type,
      text: match[1] ?? match[0],
      index: match.index,
    }));
  return [...find('error', refused), ...find('loaded', loaded)].sort((a, b) => a.index - b.index);
}

/**
 * The errors that a service logged when it loaded its files earlier. A log doesn't show where one load ends and the next
 * begins: some services log them before the line that says that they have loaded the files, and others after it. But
 * the same error is always on the same side of that line, so it is looked for only there.
 */
export class EarlierErrors {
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
