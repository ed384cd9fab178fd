import type { Target } from '../target/target.js';
import type { RenderEvent } from './events.js';

function isThere({ phase, present }: Target): boolean {
  return phase === 'in_sync' || present;
}

/** Events that are emitted once per process: every file was tried, and every file is there. */
export class Milestones {
  readonly #emit: (event: RenderEvent) => void;
  #isReady = false;
  #isComplete = false;
  #written = 0;

  constructor(emit: (event: RenderEvent) => void) {
    this.#emit = emit;
  }

  /** A file was written. */
  wrote(): void {
    if (!this.#isReady) this.#written++;
  }

  /** Called with the targets of all resources, once the keys are loaded. */
  reached(targets: readonly Target[], revision: number): void {
    if (!this.#isReady) this.#emitReady(targets, revision);
    if (!this.#isReady || this.#isComplete || !targets.every(isThere)) return;
    this.#isComplete = true;
    this.#emit({ type: 'complete', revision });
  }

  #emitReady(targets: readonly Target[], revision: number): void {
    if (targets.some(({ tried }) => !tried)) return;
    this.#isReady = true;
    const count = (phase: Target['phase']): number =>
      targets.filter((target) => target.phase === phase).length;
    this.#emit({
      type: 'ready',
      revision,
      written: this.#written,
      inSync: Math.max(0, count('in_sync') - this.#written),
      failed: count('failed'),
      held: count('held'),
    });
  }
}
