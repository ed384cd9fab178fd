import type { V2Action, V2ActionCounts } from './types.js';

/** Counts what was done through the v2 API since the member's start. */
export class V2Stats {
  readonly #outcomes = new Map<V2Action, { succeeded: number; failed: number }>();

  get counts(): V2ActionCounts {
    return this.#outcomes;
  }

  record(action: V2Action, succeeded: boolean): void {
    let outcome = this.#outcomes.get(action);
    if (outcome === undefined) {
      outcome = { succeeded: 0, failed: 0 };
      this.#outcomes.set(action, outcome);
    }
    if (succeeded) outcome.succeeded++;
    else outcome.failed++;
  }
}
