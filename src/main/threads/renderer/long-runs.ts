import { type Clock, withTimeout } from '../../../lib/io/index.ts';
import type { CurrentTemplate, TemplateRun } from '../../../templates/index.ts';

const POLL_MS = 500;

/** A run of a template that has lasted for at least `elapsedMs`. */
export interface LongRun extends TemplateRun {
  readonly elapsedMs: number;
}

/** Finds out whether it is a template that keeps the renderer's thread from answering. */
export class LongRuns {
  readonly #current: Pick<CurrentTemplate, 'run'>;
  readonly #clock: Clock;
  /** The last run that was seen, and when it first was. */
  #seen: { readonly id: number; readonly atMs: number } | undefined;

  constructor(current: Pick<CurrentTemplate, 'run'>, clock: Clock) {
    this.#current = current;
    this.#clock = clock;
  }

  /** Resolves with undefined once the call has ended, or earlier with a run that blocks it and that `accepts` accepts. */
  async blocking(call: Promise<unknown>, accepts: (run: LongRun) => boolean): Promise<LongRun | undefined> {
    const ended = call.then(
      () => true,
      () => true,
    );
    this.#observe();
    while ((await withTimeout(this.#clock, POLL_MS, ended)) === undefined) {
      const run = this.#observe();
      if (run !== undefined && accepts(run)) return run;
    }
    return undefined;
  }

  #observe(): LongRun | undefined {
    const { run } = this.#current;
    if (run === undefined) return undefined;
    const nowMs = this.#clock.monotonicMs();
    if (this.#seen?.id !== run.id) this.#seen = { id: run.id, atMs: nowMs };
    return { ...run, elapsedMs: nowMs - this.#seen.atMs };
  }
}
