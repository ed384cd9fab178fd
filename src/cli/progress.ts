import { type Clock, type Log, logTo, type Timer } from '../lib/io/index.ts';
import { printableLine, truncatedList } from '../lib/text/index.ts';
import { displayWidth } from './width.ts';

/** The terminal stream, usually standard error, on which a status line may be shown. */
export interface StatusStream {
  readonly isTTY?: boolean;
  /** Width of the terminal in columns. */
  readonly columns?: number;
  write(text: string): unknown;
}

export interface ProgressOptions {
  readonly stream: StatusStream;
  readonly clock: Clock;
  /** Environment variables; a terminal with `TERM=dumb` can't redraw a line. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** False disables the status line on any stream, for example when logs are written as JSON for another program. */
  readonly enabled?: boolean;
}

/** Describes the current operation, `elapsedMs` after it began. Undefined hides the status line. */
export type Description = (elapsedMs: number) => string | undefined;

/** Delay before the status line appears, so that short operations don't show one. */
const SHOW_AFTER_MS = 500;
/** Width assumed for a terminal that reports none, or 0. */
const DEFAULT_COLUMNS = 80;
/** Minimum time between two redraws. */
const REDRAW_MS = 100;

const CLEAR = '\r\u001b[2K';

/**
 * A status line at the end of a terminal's output that describes a slow operation. It appears after half a second, shows
 * the elapsed time and is cleared before any other output. On a pipe nothing is shown.
 */
export class ProgressLine {
  readonly #stream: StatusStream;
  readonly #clock: Clock;
  /** Whether the stream is a terminal that can show a status line. */
  readonly enabled: boolean;
  #describe: Description | undefined;
  #sinceMs = 0;
  #drawn = '';
  #notBeforeMs = 0;
  #timer: Timer | undefined;

  constructor({ stream, clock, env, enabled = true }: ProgressOptions) {
    this.#stream = stream;
    this.#clock = clock;
    this.enabled = enabled && stream.isTTY === true && env.TERM !== 'dumb';
  }

  /** Starts an operation, or replaces the current one; it lasts until `done`. */
  show(describe: Description): void {
    if (!this.enabled) return;
    const isFirst = this.#describe === undefined;
    this.#describe = describe;
    this.#sinceMs = this.#clock.monotonicMs();
    if (isFirst) {
      this.#notBeforeMs = this.#sinceMs + SHOW_AFTER_MS;
      this.#tick(SHOW_AFTER_MS);
    } else this.#drawIfDue();
  }

  /** Ends the operation and clears the line. */
  done(): void {
    this.#describe = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#erase();
  }

  /** Clears the line while `write` prints other output, then restores it unless more output follows immediately. */
  withLineCleared<T>(write: () => T): T {
    this.#erase();
    if (this.#describe !== undefined)
      this.#notBeforeMs = Math.max(this.#notBeforeMs, this.#clock.monotonicMs() + REDRAW_MS);
    return write();
  }

  /** Wraps a log so that the status line is cleared before each entry. */
  log(log: Log): Log {
    if (!this.enabled) return log;
    return logTo((level, fields, message) => this.withLineCleared(() => log[level](fields, message)));
  }

  #tick(delayMs: number): void {
    this.#timer = this.#clock.schedule(delayMs, () => {
      this.#tick(REDRAW_MS);
      this.#drawIfDue();
    });
  }

  /** `show` calls this directly, because work that blocks the event loop keeps the timer from firing. */
  #drawIfDue(): void {
    if (this.#clock.monotonicMs() >= this.#notBeforeMs) this.#draw();
  }

  #draw(): void {
    const nowMs = this.#clock.monotonicMs();
    const text = this.#describe?.(nowMs - this.#sinceMs) ?? '';
    const line = truncateToWidth(text, (this.#stream.columns || DEFAULT_COLUMNS) - 1);
    if (line === this.#drawn) return;
    this.#notBeforeMs = nowMs + REDRAW_MS;
    if (line === '') this.#erase();
    else this.#stream.write(`${CLEAR}${line}`);
    this.#drawn = line;
  }

  #erase(): void {
    if (this.#drawn === '') return;
    this.#drawn = '';
    this.#stream.write(CLEAR);
  }
}

/** Formats a duration for a status line, such as `3 s` or `2 min 5 s`. */
export function formatElapsed(elapsedMs: number): string {
  const seconds = Math.floor(elapsedMs / 1000);
  return seconds < 60 ? `${seconds} s` : `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
}

const BAR_COLUMNS = 20;

/** Draws a fraction between 0 and 1, such as `[#####---------------]`. */
export function progressBar(fraction: number): string {
  return `[${'#'.repeat(Math.floor(fraction * BAR_COLUMNS)).padEnd(BAR_COLUMNS, '-')}]`;
}

/** Lists at most three names, and how many more there are. */
export function abbreviateList(names: readonly string[]): string {
  return truncatedList(names, 3);
}

/** Truncates text to a number of columns, because a line that wraps can't be cleared. */
function truncateToWidth(text: string, columns: number): string {
  const printableText = printableLine(text);
  if (displayWidth(printableText) <= columns) return printableText;
  let line = '';
  let width = ELLIPSIS.length;
  for (const { segment: character } of new Intl.Segmenter().segment(printableText)) {
    width += displayWidth(character);
    if (width > columns) break;
    line += character;
  }
  return `${line}${ELLIPSIS}`;
}

const ELLIPSIS = '...';
