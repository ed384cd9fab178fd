import type { V2Action, V2ActionCounts } from './types.ts';

/** Counts the successes and failures of v2 actions since the member started. */
export class V2Stats {
  readonly #counts = new Map<V2Action, { succeeded: number; failed: number }>();

  get counts(): V2ActionCounts {
    return this.#counts;
  }

  record(action: V2Action, succeeded: boolean): void {
    let count = this.#counts.get(action);
    if (count === undefined) {
      count = { succeeded: 0, failed: 0 };
      this.#counts.set(action, count);
    }
    if (succeeded) count.succeeded++;
    else count.failed++;
  }
}
