import type { Targets } from '../schedule/targets.js';
import type { RenderEvent } from '../status/events.js';
import type { Target } from '../target/target.js';

function isThere({ phase, present }: Target): boolean {
  return phase === 'UpToDate' || present;
}

/** Events that are emitted once per process: every file was tried, and every file is there. */
export class Milestones {
  readonly #emit: (event: RenderEvent) => void;
  #isReady = false;
  #isComplete = false;
  #written = 0;
  /** A file that prevents the next event. While it does, the others needn't be examined. */
  #straggler: Target | undefined;

  constructor(emit: (event: RenderEvent) => void) {
    this.#emit = emit;
  }

  /** A file was written. */
  wrote(): void {
    if (!this.#isReady) this.#written++;
  }

  /** Called with the targets of all resources, once the keys are loaded. */
  reached(targets: Targets, revision: number): void {
    if (this.#isComplete) return;
    if (!this.#isReady) {
      if (!this.#all(targets, ({ tried }) => tried)) return;
      this.#emitReady([...targets], revision);
    }
    if (!this.#all(targets, isThere)) return;
    this.#isComplete = true;
    this.#emit({ type: 'complete', revision });
  }

  #all(targets: Targets, isDone: (target: Target) => boolean): boolean {
    const known = this.#straggler;
    // Files tend to finish in order, so the last one remains the straggler longest.
    if (known === undefined || !targets.has(known) || isDone(known))
      this.#straggler = [...targets].findLast((target) => !isDone(target));
    return this.#straggler === undefined;
  }

  #emitReady(targets: readonly Target[], revision: number): void {
    this.#isReady = true;
    const count = (phase: Target['phase']): number =>
      targets.filter((target) => target.phase === phase).length;
    this.#emit({
      type: 'ready',
      revision,
      written: this.#written,
      upToDate: Math.max(0, count('UpToDate') - this.#written),
      failed: count('Failed'),
      blocked: count('Blocked'),
      paused: count('Paused'),
    });
  }
}
