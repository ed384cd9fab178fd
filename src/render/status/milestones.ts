import type { ConfigError, FileSet, ManagedFile } from '../desired/index.ts';
import { type StateName, stateOf } from '../model/index.ts';
import type { Reporter } from './reporter.ts';

type MilestoneReporter = Pick<Reporter, 'emit' | 'onStartDelayed' | 'onStartDelayedByError'>;

/** Events that are emitted once per process: every file was tried, and every file is there. */
export class Milestones {
  readonly #reporter: MilestoneReporter;
  #next: 'ready' | 'complete' | undefined = 'ready';
  #written = 0;
  /** A file that prevents the next event. While it does, the others needn't be examined. */
  #straggler: ManagedFile | undefined;

  constructor(reporter: MilestoneReporter) {
    this.#reporter = reporter;
  }

  onWritten(): void {
    if (this.#next === 'ready') this.#written++;
  }

  /** Must only be called when the set has the files of all resources, except those that `error` keeps out of effect. */
  update(files: FileSet, revision: number, error: ConfigError | undefined): void {
    if (this.#next === 'ready' && this.#all(files, wasTried)) {
      this.#next = 'complete';
      this.#emitReady([...files], revision);
      const unusable = [...files].find(({ isUsable }) => !isUsable);
      if (error !== undefined) this.#reporter.onStartDelayedByError(error);
      else if (unusable !== undefined) this.#reporter.onStartDelayed(unusable);
    }
    if (this.#next === 'complete' && error === undefined && this.#all(files, ({ isUsable }) => isUsable)) {
      this.#next = undefined;
      this.#reporter.emit({ type: 'complete', revision });
    }
  }

  #all(files: FileSet, isDone: (file: ManagedFile) => boolean): boolean {
    const known = this.#straggler;
    // Files tend to finish in order, so the last one remains the straggler longest.
    if (known === undefined || !files.has(known) || isDone(known))
      this.#straggler = [...files].findLast((file) => !isDone(file));
    return this.#straggler === undefined;
  }

  #emitReady(files: readonly ManagedFile[], revision: number): void {
    const states = files.map((file) =>
      file.finished === undefined || file.isSuperseded ? 'Pending' : stateOf(file.reason),
    );
    const count = (state: StateName): number => states.filter((other) => other === state).length;
    this.#reporter.emit({
      type: 'ready',
      revision,
      written: this.#written,
      upToDate: Math.max(0, count('UpToDate') - this.#written),
      failed: count('Failed'),
      blocked: count('Blocked'),
      paused: count('Paused'),
      ...(files.some(({ renderer }) => renderer.lacksKey) && { lacksKeys: true }),
    });
  }
}

/** A file that waits for `min_reload_interval` or for a rollout counts too, since that may take hours. */
export function wasTried({ finished, deferral }: ManagedFile): boolean {
  return finished !== undefined || deferral?.code === 'RateLimited' || deferral?.code === 'RolloutWait';
}
