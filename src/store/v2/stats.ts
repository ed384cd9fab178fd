import type { V2Action, V2ActionCounts } from './types.ts';

/** Counts the successes and failures of v2 actions since the member started. */
export class V2Stats {
  readonly #counts = new Map<V2Action, { succeeded: number; failed: number }>();

  get counts(): V2ActionCounts {
    return this.#counts;
  }

  record(action: V2Action, succeeded: boolean): void {
    const count = this.#counts.getOrInsert(action, { succeeded: 0, failed: 0 });
    if (succeeded) count.succeeded++;
    else count.failed++;
  }
}
