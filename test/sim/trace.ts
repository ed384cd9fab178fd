import type { Clock } from '../../src/lib/io/clock.ts';

/** Number of recent lines that are kept to analyze a failure. */
const TAIL_LINES = 400;

export interface TraceOptions {
  /** Called with every line. */
  readonly print?: ((line: string) => void) | undefined;
}

/**
 * What happened, with one compact line per event: virtual seconds, subject, event. Two runs of one seed write the same
 * lines, so a hash of all lines shows in eight digits whether two runs were the same.
 */
export class Trace {
  readonly #clock: Clock;
  readonly #print: ((line: string) => void) | undefined;
  readonly #recent: string[] = [];
  #hash = 0x811c9dc5;
  #lines = 0;

  constructor(clock: Clock, options: TraceOptions = {}) {
    this.#clock = clock;
    this.#print = options.print;
  }

  add(subject: string, event: string): void {
    const line = `${(this.#clock.monotonicMs() / 1_000).toFixed(6).padStart(11)} ${subject.padEnd(6)} ${event}`;
    // FNV-1a over UTF-16 code units.
    let hash = this.#hash;
    for (let at = 0; at < line.length; at++) hash = Math.imul(hash ^ line.charCodeAt(at), 0x01000193);
    this.#hash = hash >>> 0;
    this.#recent[this.#lines++ % TAIL_LINES] = line;
    this.#print?.(line);
  }

  get lines(): number {
    return this.#lines;
  }

  get hash(): string {
    return this.#hash.toString(16).padStart(8, '0');
  }

  /** The most recent lines, oldest first. */
  tail(): string[] {
    const from = Math.max(this.#lines - TAIL_LINES, 0);
    return Array.from(
      { length: this.#lines - from },
      (_, at) => this.#recent[(from + at) % TAIL_LINES] as string,
    );
  }
}
